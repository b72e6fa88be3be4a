import Logging
import RedisLocks

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// `redislock acquire` and `release`: a lock that stays held between processes.
package struct DetachedLock: Sendable {
    private static let variable: String = "REDISLOCK_HANDLE"

    private let shot: OneShot
    private let key: String

    package init(_ key: String, on nodes: NodeSet, logger: Logger) {
        shot = OneShot(nodes: nodes, logger: logger)
        self.key = key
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

    /// Takes or resumes the lock, and prints its handle.
    ///
    /// - Parameter wait: `nil` for the default, which also waits out pauses.
    package func acquire(resuming handle: LockHandle?, ttl: Duration, wait: Duration?, holderName: String?) async
        -> OneShot.Answer
    {
        // A reader that has gone must not end this process, which then has to release the lock.
        signal(SIGPIPE, SIG_IGN)
        var configuration = shot.nodes.configuration(ttl: ttl)
        configuration.maximumHold = nil
        configuration.holderName = holderName ?? ThisProcess.holderName
        configuration.wait = .upTo(wait ?? shot.nodes.defaultWait(.seconds(30), outlasting: ttl))
        configuration.waitsOutPauses = wait == nil
        configuration.onPause = BackgroundLog.complain(ofPause:)
        return await shot.withLocks(configuration) { locks in
            if let handle { return try await detach(locks.acquire(key, resuming: handle), from: locks) }
            await EnclosingLocks().warnOfDeadlock(on: key, share: .whole, asking: locks)
            return try await detach(locks.acquire(key), from: locks)
        }
    }

    package func release(_ handle: LockHandle) async -> OneShot.Answer {
        await shot.withLocks(shot.configuration(takesLocks: true)) { locks in
            try await locks.acquire(key, resuming: handle).release()
            return (.success, nil)
        }
    }

    private func detach(_ lease: Lease, from locks: RedisLocks) async throws -> OneShot.Answer {
        let handle: LockHandle
        do {
            handle = try await lease.detach()
        } catch {
            try? await lease.release()
            throw error
        }
        let error = Console.print("\(Self.variable)=\(handle.secret)\nREDISLOCK_FENCING_TOKEN=\(lease.fencingToken)")
        guard error != 0 else { return (.success, nil) }
        // Nobody has the handle, so nobody else could release the lock.
        try await locks.acquire(key, resuming: handle).release()
        return (
            .software,
            "the lock was released, because its handle could not be written: \(String(cString: strerror(error)))"
        )
    }
}
