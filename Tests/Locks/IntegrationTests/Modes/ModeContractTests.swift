import RedisLocks
import TestSupport
import Testing

@Suite("The contract of lock modes", .timeLimit(.minutes(5)))
struct ModeContractTests {
    @Test(
        "Every mode meets its contract, and leaves no lock keys behind", .serialized,
        arguments: ModeFleet.Topology.allCases)
    func contract(_ topology: ModeFleet.Topology) async throws {
        try await ModeFleet.with(topology) { fleet in
            let contract = ModeContract(fleet: fleet, topology: topology)
            try await contract.compatibility()
            try await contract.wakingAndWithdrawal()
            try await contract.arrivalOrder()
            try await contract.leaders()
            try await contract.periodicJobs()
            if topology == .redlock {
                let error = await #expect(throws: LockError.self) {
                    try await fleet.first.acquire("x", as: .permits(of: 2))
                }
                #expect(error?.code == .misconfigured && error?.message.contains("unsound under Redlock") == true)
            } else {
                try await contract.permits()
            }
            try await fleet.waitUntilNothingIsLeft()
        }
    }

    @Test("Every mode's lease is renewed, and lost when its lock is broken", arguments: ModeFleet.Topology.allCases)
    func renewalAndLoss(_ topology: ModeFleet.Topology) async throws {
        try await ModeFleet.with(topology, ModeFleet.renewing) { fleet in
            var leases: [(kept: Lease, broken: Lease, next: Task<Lease, any Error>)] = []
            for (index, mode) in ModeContract(fleet: fleet, topology: topology).modes.enumerated() {
                let (kept, broken) = try await (
                    fleet.hold("kept:\(index)", as: mode), fleet.hold("broken:\(index)", as: mode)
                )
                leases.append((kept, broken, try await fleet.enqueue(broken.name, as: .fair, at: 1)))
                #expect(try await fleet.second.breakLock(broken.name))
            }
            for ((kept, broken, next), deadline) in zip(leases, leases.map(\.kept.deadline)) {
                try await waitUntil("the lease is renewed") { kept.deadline > deadline || !kept.isValid }
                #expect(await broken.lost() == .taken)
                #expect(try await next.value.fencingToken > broken.fencingToken)
                try await kept.release()
                try await next.value.release()
            }
        }
    }
}

/// The checks share one set of servers, because servers take seconds to start.
struct ModeContract {
    let fleet: ModeFleet
    let topology: ModeFleet.Topology

    var modes: [LockMode] { [.exclusive, .fair, .shared, .leader(), .permits(of: topology == .redlock ? 1 : 2)] }

    func compatibility(withTags: Bool = true) async throws {
        let sharing: Set<LockMode> = [.shared, .permits(of: 2)]
        for (index, held) in modes.enumerated() {
            let tag = withTags ? "{\(index)}" : "\(index)"
            let lease = try await fleet.hold("pair:\(tag)", as: held)
            for asked in modes {
                let token = try await fleet.second.withLockIfAvailable(lease.name, as: asked) { $0.fencingToken }
                #expect((token != nil) == sharing.isSuperset(of: [held, asked]), "\(asked) beside \(held)")
                #expect(token ?? .max > lease.fencingToken)
            }
            #expect(try await fleet.second.acquireIfAvailable([lease.name, "other:\(tag)"]) == nil)
            #expect(try await fleet.second.status(of: lease.name).queueLength == 0)
            try await lease.release()
        }
    }

    func wakingAndWithdrawal() async throws {
        for (index, held) in modes.enumerated() {
            let lease = try await fleet.hold("wake:\(index)", as: held)
            let late = await #expect(throws: LockError.self) {
                try await fleet.second.acquire(lease.name, as: .fair, wait: .milliseconds(20))
            }
            #expect(late?.code == .waitTimedOut)
            try await fleet.settle()
            let cancelled = try await fleet.enqueue(lease.name, as: .fair, at: 1)
            let next = try await fleet.enqueue(lease.name, as: .fair, at: 2)
            cancelled.cancel()
            #expect(await #expect(throws: LockError.self) { try await cancelled.value }?.code == .cancelled)
            try await lease.release()
            #expect(try await next.value.fencingToken > lease.fencingToken)
            try await next.value.release()
        }
    }

    /// Readers do not overtake a plain writer, and the readers between two writers hold the lock together.
    func arrivalOrder() async throws {
        var holders = [try await fleet.hold("doc", as: .shared)]
        var waiting: [Task<Lease, any Error>] = []
        for mode in [LockMode.exclusive, .shared, .shared, .fair, .shared] {
            waiting.append(try await fleet.enqueue("doc", as: mode, at: waiting.count + 1))
        }
        #expect(try await fleet.second.acquireIfAvailable("doc", as: .shared) == nil)
        for group in [[0], [1, 2], [3], [4], []] {
            try await fleet.settle()
            let tokens = holders.map(\.fencingToken).sorted()
            #expect(try await fleet.first.status(of: "doc").holders.map(\.fencingToken) == tokens)
            while let lease = holders.popLast() { try await lease.release() }
            for place in group { holders.append(try await waiting[place].value) }
            #expect(holders.allSatisfy { $0.fencingToken > tokens[tokens.count - 1] })
        }
    }

    func permits() async throws {
        let light = try await fleet.hold("gpu", as: .permits(2, of: 4))
        #expect(try await fleet.second.acquireIfAvailable("gpu", as: .permits(3, of: 100)) == nil)
        #expect(try await fleet.second.acquireIfAvailable("gpu", as: .permits(of: 2)) == nil)
        let heavy = try await fleet.enqueue("gpu", as: .permits(3, of: 4), at: 1)
        let behind = try await fleet.enqueue("gpu", as: .permits(of: 4), at: 2)
        try await light.release()
        let leases = try await [heavy.value, behind.value]
        #expect(await #expect(throws: LockError.self) { try await light.release() }?.code == .notHeld)
        #expect(try await fleet.second.acquireIfAvailable("gpu", as: .permits(of: 4)) == nil)
        #expect(try await fleet.second.status(of: "gpu").holders.map(\.permits).sorted() == [1, 3])
        for lease in leases { try await lease.release() }
    }

    func leaders() async throws {
        let metadata = "10.0.0.7:80/\"좌석\" \\ \u{0}\n😀"
        var changes = fleet.second.leaders(of: "indexer").makeAsyncIterator()
        #expect(try await changes.next() == .some(nil))
        let lease = try await fleet.hold("indexer", as: .leader(metadata: metadata))
        #expect(try await changes.next() == Leader(metadata: metadata, fencingToken: lease.fencingToken))
        let candidate = try await fleet.enqueue("indexer", as: .leader(), at: 1)
        async let seen = fleet.first.leaders(of: "indexer").first { @Sendable in $0?.metadata == "" }
        try await lease.release()
        let successor = try await candidate.value
        #expect(try await seen??.fencingToken ?? 0 > lease.fencingToken)
        #expect(try await fleet.first.leader(of: "indexer")?.fencingToken == successor.fencingToken)
        try await successor.release()
        #expect(try await changes.next() == .some(nil))
    }

    func periodicJobs() async throws {
        struct Crash: Error {}
        let (first, second) = (fleet.first, fleet.second)
        let overlap = try await first.runOnce("job", occurrence: 10) { _ in
            try await second.runOnce("job", occurrence: 11, wait: .zero) { _ in 0 }
        }
        #expect(overlap == .ran(.runningElsewhere))
        for past in [Int64(9), 10] {
            #expect(try await second.runOnce("job", occurrence: past, wait: .patient) { _ in 0 } == .alreadyDone)
        }
        for (occurrence, guarantee) in [(Int64(11), RunGuarantee.atMostOnce), (12, .untilDone)] {
            await #expect(throws: Crash.self) {
                try await first.runOnce("job", occurrence: occurrence, guarantee: guarantee, wait: .patient) { _ in
                    throw Crash()
                }
            }
            for retry in 0..<2 {
                let outcome = try await second.runOnce(
                    "job", occurrence: occurrence, guarantee: guarantee, wait: .patient
                ) { _ in 1 }
                if case .alreadyAttempted(let attempt) = outcome {
                    #expect(guarantee == .atMostOnce && attempt.result == .failed)
                } else {
                    #expect(guarantee == .untilDone && outcome == (retry == 0 ? .ran(1) : .alreadyDone))
                }
            }
        }
        let ahead = await #expect(throws: LockError.self) {
            try await first.runOnce("job", occurrence: .max, wait: .patient) { _ in }
        }
        #expect(ahead?.message.contains("ahead of the server's clock") == true)
        #expect(try await first.runOnce("job", every: .seconds(60), wait: .patient) { _ in 2 } == .ran(2))
    }
}
