import RedisLocks

/// The scenes in which nodes are killed and restarted. They run only on private servers, never on the user's.
struct NodeScenes: Sendable {
    let stage: DemoStage
    let servers: PrivateServers

    private var narrator: Narrator { stage.narrator }
    private var count: Int { stage.nodes.urls.count }

    // MARK: A minority of the nodes dies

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

    /// Waits until all nodes have the lease. A grant needs only a majority, and the other nodes get the lease a little
    /// later. Until then, killing a node of that majority could lose the lease.
    ///
    /// A node's key may also belong to a failed attempt that is being rolled back. So the key must expire at about the
    /// same time on all nodes, in two consecutive checks.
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

    // MARK: A majority of the nodes dies

    /// A majority of the nodes is killed. The holder loses its lease in time, and nobody can get a lock.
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

    // MARK: The nodes restart

    /// The killed nodes restart empty, and must not vote until the locks that they lost have expired.
    func nodesComeBack() async throws {
        let start = ContinuousClock.now
        let grants = stage.ledger.tokens.count
        for number in 1...count where await servers.servers[number - 1].process == 0 {
            try await servers.restart(number)
            narrator.say("operator", "starts node \(number) again: it is empty, and has forgotten every lock")
        }
        try await stage.withClient { locks in
            narrator.say("gus", "asks for that other lock again")
            // Retry for a while, because the first attempt may fail only because the connections are not open yet.
            try await refused("gus", locks, wait: .upTo(.seconds(1)))
            tell(StatusReport(try await locks.status(of: stage.key)))
        }
        // Allow for the quarantine and for the waiters' back-off.
        let limit = stage.ttl * 2 + .seconds(15)
        guard let token = try await stage.nextGrant(after: grants, within: limit) else {
            return narrator.broken("nobody was granted the lock in \(limit.forPeople), although all nodes are up")
        }
        let delay = (ContinuousClock.now - start).forPeople
        narrator.say("director", "\(delay) later, all nodes vote again automatically; the first new token is \(token)")
    }

    // MARK: Shared steps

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

    /// Asks for an uncontended lock, so that only the nodes' state can cause the refusal, and prints each node's
    /// answer.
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
