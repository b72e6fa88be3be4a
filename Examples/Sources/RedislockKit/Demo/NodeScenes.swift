import RedisLocks

/// What happens to a lock when its nodes die and come back. Only with private servers: nobody else's are ever killed.
struct NodeScenes: Sendable {
    let stage: DemoStage
    let servers: PrivateServers

    private var narrator: Narrator { stage.narrator }
    private var count: Int { stage.nodes.urls.count }

    // MARK: A minority

    /// A node is killed while a lease is held.
    func minorityDies(_ name: String) async throws {
        let grants = try await stage.withClient { locks in
            let (lease, number) = try await hold(name, locks)
            try await waitUntilEverywhere(locks)
            let events = lease.events
            try await kill(count)
            try await watchRenewals(of: lease, events, name)
            try lease.checkValid()
            if stage.ledger.write(number + 1, token: lease.fencingToken) { narrator.wrote(name, number + 1) }
            try? await lease.release()
            return stage.ledger.tokens.count
        }
        guard let token = try await stage.nextGrant(after: grants, within: .seconds(10)) else {
            return narrator.broken("nobody was granted the lock after one of \(count) nodes died")
        }
        narrator.say("director", "the lock is still available: the next holder has token \(token)")
    }

    /// Waits until all nodes have the lease. A majority is enough for a grant, and the other nodes get it a little
    /// later: until then no node of that majority can be spared.
    ///
    /// A node may also be held by a failed attempt that is just being taken back: so the lease must end at the same
    /// time everywhere, in two looks.
    private func waitUntilEverywhere(_ locks: RedisLocks) async throws {
        var looks = 0
        for _ in 0..<100 where looks < 2 {
            looks = Self.isOneLease(try await locks.status(of: stage.key)) ? looks + 1 : 0
            try await Task.sleep(for: .milliseconds(20), clock: .continuous)
        }
    }

    private static func isOneLease(_ status: LockStatus) -> Bool {
        let remaining = status.nodes.compactMap { if case .held(let remaining) = $0.state { remaining } else { nil } }
        guard remaining.count == status.nodes.count, let least = remaining.min(), let most = remaining.max() else {
            return false
        }
        return most - least < .milliseconds(100)
    }

    private func watchRenewals(of lease: Lease, _ events: AsyncStream<LeaseEvent>, _ name: String) async throws {
        var renewals = 0
        for await event in events {
            switch event {
            case .renewed:
                renewals += 1
                let nodes = await nodesAlive()
                narrator.say(
                    name, "renews its lease at \(nodes.count) of \(count) nodes, \(lease.remaining.forPeople) left")
                if renewals == 2 { return }
            case .atRisk(let remaining): narrator.say(name, "is warned that its lease has \(remaining.forPeople) left")
            case .lost(let reason): narrator.lostLease(name, "loses its lease and stops: \(reason)")
            }
        }
        try Task.checkCancellation()
    }

    // MARK: A majority

    /// So many nodes are killed that none of the lock's users can go on; they lose it in time.
    func majorityDies(_ name: String) async throws {
        try await stage.withClient { locks in
            let (lease, _) = try await hold(name, locks)
            let start = ContinuousClock.now
            async let loss = lease.lost()
            while let last = await nodesAlive().last, await nodesAlive().count * 2 > count {
                try await kill(last.number)
            }
            if let reason = await loss {
                let delay = ContinuousClock.now - start
                narrator.lostLease(
                    name, "loses its lease after \(delay.forPeople), before anyone else can get the lock: \(reason)")
            }
            try? await lease.release()
        }
        try await stage.withClient { locks in
            narrator.say("gus", "asks for another lock, which nobody else wants, and waits for 1 s")
            try await refused("gus", locks, wait: .upTo(.seconds(1)))
        }
    }

    // MARK: They come back

    /// What was killed starts again, empty, and must not vote until what it forgot has expired.
    func nodesComeBack() async throws {
        let start = ContinuousClock.now
        let grants = stage.ledger.tokens.count
        for number in 1...count where await servers.servers[number - 1].process == 0 {
            try await servers.restart(number)
            narrator.say("operator", "starts node \(number) again: it is empty, and has forgotten every lock")
        }
        try await stage.withClient { locks in
            narrator.say("gus", "asks for that other lock again")
            // For a while: the first try may meet nodes that are only just being connected to, and tell nothing.
            try await refused("gus", locks, wait: .upTo(.seconds(1)))
            tell(StatusReport(try await locks.status(of: stage.key)))
        }
        // The quarantine, and some time for the back-off of those who wait.
        let limit = stage.ttl * 2 + .seconds(15)
        guard let token = try await stage.nextGrant(after: grants, within: limit) else {
            return narrator.broken("nobody was granted the lock in \(limit.forPeople), although all nodes are up")
        }
        let delay = (ContinuousClock.now - start).forPeople
        narrator.say("director", "\(delay) later, all nodes vote again automatically; the first new token is \(token)")
    }

    // MARK: Parts

    private func hold(_ name: String, _ locks: RedisLocks) async throws -> (lease: Lease, number: Int) {
        narrator.waits(name)
        defer { narrator.waitsNoMore(name) }
        let start = ContinuousClock.now
        let lease = try await locks.acquire(stage.key)
        let number = stage.ledger.open(token: lease.fencingToken)
        narrator.holds(name, token: lease.fencingToken, waited: ContinuousClock.now - start)
        return (lease, number)
    }

    private func kill(_ number: Int) async throws {
        try await servers.kill(number)
        narrator.killed()
        narrator.say("operator", "KILLS node \(number) (SIGKILL); \(await nodesAlive().count) of \(count) are up")
    }

    private func nodesAlive() async -> [PrivateServers.Server] {
        await servers.servers.filter { $0.process != 0 }
    }

    /// Asks for a lock of its own, so that nobody's grant but the nodes' state decides, and tells what each of them said.
    private func refused(_ name: String, _ locks: RedisLocks, wait: Wait) async throws {
        do {
            let lease = try await locks.acquire(stage.otherKey, wait: wait)
            narrator.broken("\(name) got the lock, token \(lease.fencingToken), without a voting majority")
            try? await lease.release()
        } catch  where error.code == .cancelled {
            throw CancellationError()
        } catch {
            narrator.say(name, "is refused (\(error.code)):")
            for (index, report) in error.nodes.enumerated() {
                narrator.detail("node \(index + 1)  \(report.description.dropFirst(report.node.count + 2))")
            }
        }
    }

    private func tell(_ report: StatusReport) {
        narrator.say("operator", "checks the lock (redislock status):")
        for line in report.text.split(separator: "\n", omittingEmptySubsequences: true) {
            narrator.detail(String(line))
        }
    }
}
