import Foundation
import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Detached leases on the test bed", .timeLimit(.minutes(2)))
struct DetachTests {
    @Test("A handle resumes its lock only once, and the resumed lease has a greater token", arguments: [1, 3])
    func once(_ nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let other = try bed.makeClient()
            let lease = try await bed.locks.acquire("x")
            let handle = try await lease.detach()
            #expect(!lease.isValid)
            #expect(await code { try await lease.release() } == .notHeld)
            #expect(await code { try await lease.detach() } == .notHeld)
            #expect(try await other.acquireIfAvailable("x") == nil)
            #expect(await code { try await other.acquire("y", resuming: handle) } == .leaseLost(.taken))
            try await other.withLock("x", resuming: handle) { next in
                #expect(next.fencingToken > lease.fencingToken)
                #expect(await code { try await bed.locks.acquire("x", resuming: handle) } == .leaseLost(.taken))
                await bed.advance(by: .seconds(60))
                #expect(next.isValid)
            }
            #expect(await code { try await other.acquire("x", resuming: handle) } == .leaseLost(.taken))
            #expect(try await other.heldLocks().locks.isEmpty)
        }
    }

    @Test("A detached lease is not renewed, and its handle does not affect the next holder", arguments: [1, 3])
    func expiry(_ nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let handle = try await bed.locks.acquire("x", ttl: .seconds(5)).detach()
            await bed.advance(by: .seconds(6))
            let next = try #require(try await bed.locks.acquireIfAvailable("x"))
            #expect(await code { try await bed.locks.acquire("x", resuming: handle) } == .leaseLost(.taken))
            await bed.advance(by: .seconds(60))
            try await next.release()
        }
    }

    @Test("Resuming a lock goes ahead of its waiters, which get the lock afterwards with greater tokens")
    func waiters() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("x")
            let waiter = Task(executorPreference: bed.executor) {
                try await bed.locks.withLock("x", wait: .seconds(9)) { $0.fencingToken }
            }
            await bed.settle()
            let resumed = try await bed.locks.acquire("x", resuming: lease.detach())
            await bed.advance(by: .seconds(1))
            try await resumed.release()
            await bed.advance(by: .seconds(1))
            #expect(try await waiter.value > resumed.fencingToken)
        }
    }

    @Test("Resuming a lock survives a lost response, and a server's refusal leaves the handle valid")
    func faults() async throws {
        try await LockTestBed.with { bed in
            let handle = try await bed.locks.acquire("x").detach()
            bed.nodes[0].inject(.loading, into: [.acquire], times: 1)
            #expect(await code { try await bed.locks.acquire("x", resuming: handle) } == .quorumUnreachable)
            bed.nodes[0].inject(.applyThenLoseReply, into: [.acquire], times: 1)
            let lease = try await bed.advanceUntilDone { try await bed.locks.acquire("x", resuming: handle) }
            try await lease.release()
        }
    }

    @Test(
        "`detach` refuses a body's lease, a multi-name lease and a fair lease, which stay held, and fails for a lost lease"
    )
    func refusals() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.withLock("body") { lease in
                #expect(await code { try await lease.detach() } == .misconfigured)
                await bed.advance(by: .seconds(60))
            }
            for lease in [try await bed.locks.acquire(["a", "b"]), try await bed.locks.acquire("c", as: .fair)] {
                #expect(await code { try await lease.detach() } == .misconfigured)
                await bed.advance(by: .seconds(60))
                try await lease.release()
            }
            let lost = try await bed.locks.acquire("lost")
            await bed.loseLease("lost", as: .expired)
            #expect(await code { try await lost.detach() } == .leaseLost(.expired))
        }
    }

    @Test("A handle validates its text, round-trips through JSON, and is hidden in descriptions")
    func form() async throws {
        let secret = String(repeating: "5a", count: 20)
        let handle = try LockHandle(" \(secret)\r\n")
        #expect(try JSONEncoder().encode([handle]) == Data("[\"\(secret)\"]".utf8))
        #expect(try JSONDecoder().decode([LockHandle].self, from: JSONEncoder().encode([handle])) == [handle])
        var shown = "\(handle) \([handle]) \(String(reflecting: handle))"
        dump(handle, to: &shown)
        #expect(!shown.contains("5a5a"))
        for text in ["", "tickets:", String(secret.dropLast()), secret + "0", secret.uppercased(), "\(secret) x"] {
            let error = #expect(throws: LockError.self) { try LockHandle(text) }
            #expect(error?.code == .misconfigured && !"\(String(describing: error))".contains("5a5a"))
        }
    }
}
