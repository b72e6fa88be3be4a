import RedisLocks
import TestSupport
import Testing

@Suite("`BatchLocks` on real servers", .timeLimit(.minutes(5)))
struct BatchLocksTests {
    @Test(
        "`BatchLocks` finds the one blocked name in a set of 128, and acquires the set once that name is free",
        arguments: [ModeFleet.Topology.node, .redlock, .sentinel])
    func largeSet(on topology: ModeFleet.Topology) async throws {
        try await ModeFleet.with(topology) { fleet in
            let locks = BatchLocks(fleet.first, ttl: .seconds(3600))
            let names = (0..<128).map { "item \($0)" }
            let blocker = try await fleet.second.acquire(names[77])
            await #expect(throws: LockError.self) {
                try await locks.withLock(names, wait: .seconds(3600), waitsForBlocked: false) { _ in }
            }
            #expect(await locks.indicesOfBlocked(names) == [77])
            try await blocker.release()
            try await locks.withLock(names, wait: .seconds(3600), waitsForBlocked: true) { lease in
                #expect(lease.names.count == 128 && lease.fencingToken > blocker.fencingToken)
            }
        }
    }

    @Test(
        "A cart acquires five names although another process keeps locking each of them",
        arguments: [ModeFleet.Topology.node, .redlock, .cluster])
    func cartIsNotStarvedInRealTime(on topology: ModeFleet.Topology) async throws {
        try await ModeFleet.with(topology) { fleet in
            let seller = BatchLocks(fleet.first, ttl: .seconds(3600))
            let names = (0..<5).map { "item \($0)" }
            let sales = names.map { name in
                Task {
                    while true {
                        try await seller.withLock([name], wait: .seconds(60), waitsForBlocked: true) { _ in
                            try? await Task.sleep(for: .milliseconds(.random(in: 50...150)))  // sleep: a slow write
                        }
                    }
                }
            }
            defer { for sale in sales { sale.cancel() } }
            let cart = BatchLocks(fleet.second, ttl: .seconds(3600))
            for _ in 0..<3 {
                for name in names {
                    try await waitUntil("the seller holds the name") {
                        try await fleet.second.status(of: name).isHeld == true
                    }
                }
                try await cart.withLock(names, wait: .seconds(20), waitsForBlocked: true) { #expect($0.isValid) }
            }
        }
    }
}
