import Logging
@_spi(Redislock) import RedisLocks

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// `redislock acquire` and `release`: a lock that stays held between processes.
package struct DetachedLock: Sendable {
    private static let variable: String = "REDISLOCK_HANDLE"
    /// How long to keep trying to write a lease to the Redlock nodes that lack it.
    private static let repairTime: Wait = .seconds(2)
    /// The longest ttl that a single server's pause can outlast.
    private static let longestCoveredTTL: Duration = .seconds(60)

    private let shot: OneShot
    private let key: String
    private let allowsLongTTL: Bool

    package init(_ key: String, on nodes: NodeSet, allowsLongTTL: Bool = false, logger: Logger) {
        shot = OneShot(nodes: nodes, logger: logger)
        self.key = key
        self.allowsLongTTL = allowsLongTTL
    }

    /// The handle is never an argument, which other users could read in the process list.
    package static func handleFromEnvironment() throws(Failure) -> LockHandle {
        guard let text = Console.environment(variable) else {
            throw Failure(.usage, "\(variable) is not set; export the value that redislock acquire has printed")
        }
        do {
            return try LockHandle(text)
        } catch {
            throw Failure(.usage, "\(variable) is invalid. \(error.message)")
        }
    }

    /// Takes or resumes the lock, and prints its handle. If the task is cancelled before that, a granted lock is released.
    ///
    /// The default wait also waits out pauses.
    package func acquire(resuming handle: LockHandle?, ttl: Duration, wait: Duration?, holderName: String?) async
        -> OneShot.Answer
    {
        var configuration = shot.nodes.configuration(ttl: ttl)
        var budget: Duration = wait ?? shot.nodes.defaultWait(.seconds(30), outlasting: configuration.ttl)
        if handle == nil, needsDurableServer(for: ttl) {
            let end: ContinuousClock.Instant = .now + budget
            // A client that takes locks would record this ttl, which lengthens the next pause for everybody.
            var reader: RedisLocks.Configuration = configuration
            reader.takesLocks = false
            let verdict: OneShot.Answer = await shot.withLocks(reader) { locks in
                try await isDurable(locks, by: end) ? (.success, nil) : (.configuration, refusal(of: ttl))
            }
            guard verdict.status == .success else { return verdict }
            budget = max(end - .now, .zero)
        }
        configuration.holderName = holderName ?? ThisProcess.holderName
        configuration.wait = .lasting(budget)
        configuration.waitsOutPauses = wait == nil
        configuration.onPause = BackgroundLog.warn(ofPause:)
        return await shot.withLocks(configuration) { locks in
            if let handle {
                return try await detach(locks.acquire(key, resuming: handle, wait: .lasting(budget)), from: locks)
            }
            await EnclosingLocks(keyPrefix: shot.nodes.keyPrefix).warnOfDeadlock(on: key, share: .whole, asking: locks)
            return try await detach(locks.acquire(key), from: locks)
        }
    }

    /// A strict guard covers any ttl that it allows, and a user without a guard has accepted the risk.
    private func needsDurableServer(for ttl: Duration) -> Bool {
        guard !allowsLongTTL, !shot.nodes.hasStrictGuard, shot.nodes.restartGuard != .unsafeOff else { return false }
        return ttl > Self.longestCoveredTTL && shot.nodes.durableNodes.isEmpty
    }

    /// Waits for a server that is unavailable, as the acquire would.
    private func isDurable(_ locks: RedisLocks, by end: ContinuousClock.Instant) async throws -> Bool {
        while true {
            do {
                return try await locks.isServerDurable()
            } catch {
                guard error.code.isRetryable, ContinuousClock.now < end else { throw error }
            }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    private func refusal(of ttl: Duration) -> String {
        "--ttl is \(ttl.forPeople), but the server does not show that it syncs every write, so after a crash someone "
            + "else could get the lock while it is held. Set appendonly yes and appendfsync always, and pass --durable "
            + "if your Redis user may not read these settings. Or use redislock run, which renews a short lock, or a --ttl of at "
            + "most 60s. To accept the risk, pass --unsafe-allow-long-ttl"
    }

    package func release(_ handle: LockHandle, wait: Duration?) async -> OneShot.Answer {
        let wait: Duration = wait ?? shot.nodes.defaultWait(.seconds(30), outlasting: shot.nodes.maximumTTL)
        // The ttl only has to allow for the node timeout. A longer one would lengthen a pause for all clients.
        let ttl: Duration = max(.seconds(10), (shot.nodes.nodeTimeout ?? .zero) * 4)
        var configuration: RedisLocks.Configuration = shot.nodes.configuration(ttl: ttl)
        configuration.recordsTerms = false
        return await shot.withLocks(configuration) { locks in
            try await locks.release(key, handle: handle, wait: .lasting(wait))
            return (.success, nil)
        }
    }

    private func detach(_ lease: Lease, from locks: RedisLocks) async throws -> OneShot.Answer {
        let handle: LockHandle
        do {
            handle = try await lease.detach(wait: Self.repairTime)
        } catch {
            try? await lease.release()
            throw error
        }
        let lines: String = "\(Self.variable)=\(handle.secret)\nREDISLOCK_FENCING_TOKEN=\(lease.fencingToken)"
        let error: Int32 = Task.isCancelled ? ECANCELED : Console.print(lines)
        guard error != 0 else { return (.success, nil) }
        // Nobody has the handle, so nobody else could release the lock.
        try await locks.release(key, handle: handle)
        return (
            .software,
            "the lock was released, because its handle could not be written: \(String(cString: strerror(error)))"
        )
    }
}
