import RedisLocks
import RedisLocksTesting
import Testing

@Suite("The restart guard and the clocks of a quorum", .timeLimit(.minutes(5)))
struct QuorumGuardTests {
    /// With a maximum ttl of 10 s, the quarantine lasts 10 s x 1.01 + 2 s.
    static let guardTime: Duration = .milliseconds(12_100)

    static func configuration(_ restartGuard: RedisLocks.Configuration.RestartGuard = .automatic)
        -> RedisLocks.Configuration
    {
        var configuration = RedisLocks.Configuration()
        configuration.maximumTTL = .seconds(10)
        configuration.restartGuard = restartGuard
        return configuration
    }

    @Test(
        "After a majority loses its data, no lock is granted until the quarantine ends, and the error names the nodes and time left"
    )
    func amnesia() async throws {
        try await LockTestBed.with(nodes: 5, configuration: Self.configuration()) { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            for node in bed.nodes.prefix(3) { node.forgetEverything() }
            let start = bed.now
            let error = await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone { try await bed.locks.acquire("other", wait: .upTo(.seconds(3))) }
            }
            #expect(error?.code == .quorumUnreachable)
            let message = error?.message ?? ""
            #expect(message.contains("memory://0, memory://1, memory://2"))
            #expect(message.contains("redislock init"))
            guard case .quarantined(let remaining)? = error?.nodes.first?.outcome else {
                Issue.record("\(error as Any)")
                return
            }
            #expect(remaining > .seconds(9) && remaining < Self.guardTime)
            let status = try await bed.locks.status(of: "job")
            #expect(status.nodes.map { $0.quarantine != nil } == [true, true, true, false, false])
            // The old lease ends, at its deadline at the latest, before anyone else can get the lock.
            await bed.advance(to: start + Self.guardTime)
            #expect(!lease.isValid)
            try await bed.locks.acquire("job").release()
        }
    }

    @Test(
        "Without the restart guard, a majority that lost its data grants locks at once, while the old lease is still valid"
    )
    func plainRedlock() async throws {
        try await LockTestBed.with(nodes: 5, configuration: Self.configuration(.unsafeOff)) { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            for node in bed.nodes.prefix(3) { node.forgetEverything() }
            // A request for "job" would queue behind this process's holder, so another name simulates another process.
            let error = await code { try await bed.locks.acquire("other", wait: .upTo(.zero)) }
            #expect(error == nil)
            #expect(lease.isValid)
        }
    }

    @Test(
        "The quarantine of an idle node begins with a `status` or `connect` call, not only with the next acquire",
        arguments: [true, false])
    func idleRestarts(isStatus: Bool) async throws {
        try await LockTestBed.with(nodes: 3, configuration: Self.configuration()) { bed in
            try await bed.locks.acquire("job").release()
            for node in bed.nodes.prefix(2) {
                node.forgetEverything()
                if isStatus { _ = try await bed.locks.status(of: "job") } else { try await bed.locks.connect() }
                await bed.advance(by: Self.guardTime)
            }
            let status = try await bed.locks.status(of: "job")
            #expect(status.nodes.map(\.quarantine) == [nil, nil, nil])
            try await bed.locks.acquire("job", wait: .upTo(.zero)).release()
        }
    }

    @Test("`status` and `connect` send no acquire to nodes that are not quarantined")
    func looksOnly() async throws {
        try await LockTestBed.with(nodes: 3, configuration: Self.configuration()) { bed in
            try await bed.locks.connect()
            _ = try await bed.locks.status(of: "job")
            #expect(bed.nodes.map { $0.requestCount(.acquire) } == [0, 0, 0])
        }
    }

    /// How long to wait after a quarantine ends before restarting the next node.
    static let writingTime: Duration = .milliseconds(200)

    @Test("A lease survives a rolling restart in which each node restarts soon after the previous quarantine ends")
    func rollingRestart() async throws {
        try await LockTestBed.with(nodes: 3, configuration: Self.configuration()) { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            for node in bed.nodes {
                node.forgetEverything()
                _ = try await bed.locks.status(of: "job")
                await bed.advance(by: Self.guardTime + Self.writingTime)
                #expect(node.isHeld("job"))
            }
            #expect(lease.isValid)
        }
    }

    /// - Parameter index: the quarantined node. The first node answers before the grant, and the last node after it.
    @Test(
        "A lock taken during a node's quarantine is written to that node soon after the quarantine ends",
        arguments: [0, 2])
    func takenDuringQuarantine(index: Int) async throws {
        try await LockTestBed.with(nodes: 3, configuration: Self.configuration()) { bed in
            let node = bed.nodes[index]
            node.forgetEverything()
            _ = try await bed.locks.status(of: "job")
            await bed.advance(by: Self.guardTime - .milliseconds(500))
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            await bed.advance(by: .milliseconds(500) + Self.writingTime)
            #expect(node.isHeld("job"))
            try await lease.release()
        }
    }

    @Test("A durable node votes at once after a restart, unless it has lost its data")
    func durable() async throws {
        try await LockTestBed.with(nodes: 3, configuration: Self.configuration()) { bed in
            for node in bed.nodes {
                node.isDurable = true
                node.restart()
            }
            #expect(try await bed.locks.status(of: "job").nodes.map(\.quarantine) == [nil, nil, nil])
            try await bed.locks.acquire("job").release()
            for node in bed.nodes { node.forgetEverything() }
            let error = await code {
                try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.seconds(1))) }
            }
            #expect(error == .quorumUnreachable)
        }
    }

    @Test("`initializeNodes` lets new nodes vote at once, but needs `force` if any node has token counters")
    func initialization() async throws {
        try await LockTestBed.with(nodes: 3, configuration: Self.configuration()) { bed in
            for node in bed.nodes { node.forgetEverything() }
            let fresh = try await bed.locks.initializeNodes()
            #expect(fresh.map(\.outcome) == [.initialized, .initialized, .initialized])
            try await bed.locks.acquire("job").release()
            // A node that has lost its data only looks new. The other nodes' counters show that locks have been
            // granted.
            bed.nodes[2].forgetEverything()
            let second = try await bed.locks.initializeNodes()
            let refused = NodeInitialization.Outcome.refused(key: Keyspace.unprefixed.lanesKey)
            #expect(second.map(\.outcome) == [refused, refused, refused])
            #expect(try await bed.locks.status(of: "job").nodes[2].quarantine != nil)
            bed.nodes[0].inject(.unreachable)
            #expect(try await bed.advanceUntilDone { try await bed.locks.initializeNodes() }.last?.outcome == refused)
            bed.nodes[0].heal()
            let forced = try await bed.locks.initializeNodes(force: true)
            #expect(forced.map(\.outcome) == [.initialized, .initialized, .initialized])
        }
    }

    @Test(
        "Without `force`, `initializeNodes` changes nothing while a node is unreachable, because that node may have counters"
    )
    func initializationOfAPart() async throws {
        try await LockTestBed.with(nodes: 3, configuration: Self.configuration()) { bed in
            for node in bed.nodes { node.forgetEverything() }
            bed.nodes[1].inject(.unreachable)
            let outcomes = try await bed.advanceUntilDone { try await bed.locks.initializeNodes() }.map(\.outcome)
            #expect(outcomes == [.skipped, .unreachable("no connection"), .skipped])
            let forced = try await bed.advanceUntilDone { try await bed.locks.initializeNodes(force: true) }
            #expect(forced.first?.outcome == .initialized)
        }
    }

    /// Restarts the nodes and takes a lock while they are declared durable. Later requests do not declare them durable.
    private func voteAfterDurableRestart(_ bed: LockTestBed) async throws {
        for node in bed.nodes {
            node.isDurable = true
            node.restart()
        }
        try await bed.locks.acquire("job").release()
        for node in bed.nodes { node.isDurable = false }
    }

    @Test("A client that declares nodes durable does not make other clients skip the quarantine after a restart")
    func durableForOneClient() async throws {
        try await LockTestBed.with(nodes: 3, configuration: Self.configuration()) { bed in
            try await voteAfterDurableRestart(bed)
            let error = await code { try await bed.locks.acquire("job", wait: .upTo(.zero)) }
            #expect(error == .quorumUnreachable)
        }
    }

    @Test(
        "`status` or `connect` by a client that does not declare nodes durable causes no quarantine for one that does",
        arguments: [true, false])
    func looksOfMistakenClient(isStatus: Bool) async throws {
        try await LockTestBed.with(nodes: 3, configuration: Self.configuration()) { bed in
            try await voteAfterDurableRestart(bed)
            if isStatus { _ = try await bed.locks.status(of: "job") } else { try await bed.locks.connect() }
            for node in bed.nodes { node.isDurable = true }
            let error = await code { try await bed.locks.acquire("job", wait: .upTo(.zero)) }
            #expect(error == nil)
        }
    }

    @Test("A node whose clock is ahead does not vote, and does not drive the others' tokens ahead")
    func clockAhead() async throws {
        try await LockTestBed.with(nodes: 3, configuration: Self.configuration()) { bed in
            let first = try await bed.locks.acquire("job")
            try await first.release()
            // Simulates a server that mistakes local time for UTC.
            bed.nodes[2].stepClock(by: .seconds(7200))
            bed.nodes[2].forgetEverything()
            _ = try await bed.locks.status(of: "job")
            await bed.advance(by: .seconds(120))
            for _ in 0..<3 { try await bed.locks.acquire("job").release() }
            await bed.settle()
            let second = try await bed.locks.acquire("job")
            #expect(second.fencingToken < first.fencingToken + 7_200_000_000)
            #expect((bed.nodes[2].fence(of: "job") ?? 0) >= first.fencingToken + 7_200_000_000)
            try await second.release()
        }
    }

    @Test("A single node that has restarted grants nothing, unless the restart guard is turned off")
    func loneNode() async throws {
        for (restartGuard, expected) in [
            (RedisLocks.Configuration.RestartGuard.unsafeOff, LockError.Code?.none), (.on, .quorumUnreachable),
            (.automatic, .quorumUnreachable),
        ] {
            try await LockTestBed.with(configuration: Self.configuration(restartGuard)) { bed in
                try await bed.locks.acquire("job").release()
                bed.nodes[0].forgetEverything()
                let error = await code {
                    try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.seconds(1))) }
                }
                #expect(error == expected)
            }
        }
    }

    @Test("A node whose clock is off does not vote, and the report says by how much")
    func skewedNode() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            try await bed.locks.acquire("job").release()
            bed.nodes[2].stepClock(by: .seconds(5))
            try await bed.locks.acquire("job").release()
            await bed.settle()
            bed.nodes[0].inject(.hang, into: [.acquire])
            let error = await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.seconds(2))) }
            }
            #expect(error?.code == .quorumUnreachable)
            // The reported skew is a lower bound: the clocks were read at different instants, and may have drifted in
            // between.
            guard case .clockSkewed(let skew)? = error?.nodes.last?.outcome else {
                Issue.record("\(error as Any)")
                return
            }
            #expect(skew > .milliseconds(4_900) && skew <= .seconds(5))
            await bed.settle()
            #expect(!bed.nodes.contains { $0.isHeld("job") }, "the skewed node's grant must be released")
        }
    }

    @Test(
        "A held lease survives a clock jump on one of three nodes, but is lost after jumps on two", arguments: [1, 2])
    func stepDuringHold(jumping: Int) async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            for node in bed.nodes.prefix(jumping) { node.stepClock(by: .milliseconds(-500)) }
            await bed.advance(by: .seconds(4))
            #expect(lease.isValid == (jumping == 1))
            if jumping == 2 { #expect(await lease.lost() == .clockStepped) }
        }
    }
}
