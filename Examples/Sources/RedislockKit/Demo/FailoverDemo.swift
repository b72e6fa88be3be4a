import RedisLocks

/// `redislock demo --failover`: kills a master while a lock is held, first without the failover guard and then with it.
package struct FailoverDemo: Sendable {
    private struct Scene: Sendable {
        let title: String
        let isGuarded: Bool
        /// Whether the replica that is promoted has missed the lock.
        let isLagging: Bool
        let ttl: Duration
    }

    private static let key = "demo"
    private static let scenes: [Scene] = [
        Scene(
            title: "Without the failover guard: the lock was not replicated to the new master", isGuarded: false,
            isLagging: true,
            ttl: .seconds(180)),
        Scene(
            title: "With the guard: the same failure, with a shorter ttl to keep the pause short", isGuarded: true,
            isLagging: true, ttl: .seconds(6)),
        Scene(
            title: "With the guard: the lock was replicated to the new master, which is the usual case",
            isGuarded: true, isLagging: false,
            ttl: .seconds(36)),
    ]

    private let narrator = Narrator(colours: Console.isTerminal)

    package init() {}

    /// Runs the whole demo. Returns the exit status and an optional message for stderr.
    package func run() async -> OneShot.Answer {
        narrator.text("Each scene has a private master, two replicas and a Sentinel. ann and ben want the same lock.")
        do {
            for scene in Self.scenes {
                narrator.heading(scene.title)
                try await PrivateServers.with(0) { try await play(scene, on: PrivateGroup(on: $0)) }
            }
        } catch {
            let failure = error as? Failure ?? (error as? LockError).map(Failure.init) ?? Failure(.software, "\(error)")
            return (failure.status, failure.sentence)
        }
        return narrator.counts.isBroken
            ? (ExitStatus(code: 1), "a guarantee of the lock was violated; see the output above") : (.success, nil)
    }

    private func play(_ scene: Scene, on group: PrivateGroup) async throws {
        var configuration = RedisLocks.Configuration()
        (configuration.ttl, configuration.maximumTTL, configuration.wait) = (scene.ttl, scene.ttl, .seconds(60))
        configuration.nodeTimeout = scene.ttl / 4
        configuration.failoverGuard = scene.isGuarded ? .automatic : .unsafeOff
        try await RedisLocks.with(.sentinel(group.url), configuration: configuration, logger: .silent) { ann in
            let lease = try await holdThroughFailover(ann, scene, group)
            try await RedisLocks.with(.sentinel(group.url), configuration: configuration, logger: .silent) { ben in
                if scene.isLagging {
                    try await compete(ben, with: lease, isGuarded: scene.isGuarded)
                } else {
                    try await goOn(with: lease, against: ben)
                }
            }
        }
    }

    private func holdThroughFailover(_ ann: RedisLocks, _ scene: Scene, _ group: PrivateGroup) async throws -> Lease {
        _ = try await ann.initializeNodes()
        if scene.isLagging {
            try await group.cutOffSuccessor()
            narrator.say("director", "disconnects the replica at port \(group.successor.port) from its master")
        }
        let lease = try await ann.acquire(Self.key)
        narrator.say("ann", "holds the lock, token \(lease.fencingToken), ttl \(scene.ttl.forPeople)")
        if !scene.isLagging { try await group.waitUntilSuccessor(has: Self.key) }
        try await group.killMaster()
        narrator.say("director", "KILLS the master at port \(group.master.port)")
        try await group.waitForPromotion()
        narrator.say("sentinel", "has promoted the replica at port \(group.successor.port)")
        return lease
    }

    private func compete(_ ben: RedisLocks, with first: Lease, isGuarded: Bool) async throws {
        if let pause = try await ben.status(of: Self.key).nodes[0].quarantine {
            narrator.say("ben", "waits: the new master may be missing locks, so it grants none for \(pause.forPeople)")
        }
        async let _ = tellLoss(of: first)
        let second = try await ben.acquire(Self.key)
        let overlap = first.remaining
        narrator.say("ben", "holds the lock, token \(second.fencingToken)")
        if overlap > .zero {
            narrator.say("director", "TWO HOLDERS: ann considers her lease valid until her next renewal is refused")
            if isGuarded { narrator.broken("the failover guard allowed a second holder") }
        } else {
            narrator.say("director", "ONE HOLDER at a time: ann's lease had ended")
        }
        try await second.release()
    }

    private func tellLoss(of lease: Lease) async {
        if let reason = await lease.lost() { narrator.say("ann", "has lost her lease: \(reason)") }
    }

    private func goOn(with lease: Lease, against ben: RedisLocks) async throws {
        for await case .renewed in lease.events { break }
        try lease.checkValid()
        narrator.say("ann", "renews her lease on the new master, and continues")
        guard try await ben.status(of: Self.key).isHeld == true else {
            return narrator.broken("the new master does not have the lock that it has renewed")
        }
        narrator.say("ben", "sees that the lock is held on the new master")
        narrator.say("director", "ONE HOLDER throughout")
        try await lease.release()
    }
}
