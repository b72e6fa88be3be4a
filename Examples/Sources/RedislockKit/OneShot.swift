import Logging
@_spi(Redislock) import RedisLocks

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// The commands that connect, perform one operation, and disconnect.
package struct OneShot: Sendable {
    package typealias Answer = (status: ExitStatus, sentence: String?)

    let nodes: NodeSet
    let logger: Logger

    package init(nodes: NodeSet, logger: Logger) {
        self.nodes = nodes
        self.logger = logger
    }

    /// Prints the state of a key.
    package func status(of key: String, asJSON: Bool) async -> Answer {
        await withLocks(configuration(for: .reading)) { locks in
            let status: LockStatus = try await locks.status(of: key)
            let report = StatusReport(status, keyPrefix: nodes.keyPrefix)
            // Print the report even if it contains only the reasons why the state is unknown.
            try answer(asJSON ? try report.json() : "\(report.text)\n\n\(nodes.prefixLine)")
            guard report.exitStatus != .success else { return (.success, nil) }
            try await throwIfRefused(by: locks)
            if status.isRefused {
                return (.configuration, "Redis refuses to show \(key); check its user's permissions: \(report.silence)")
            }
            return (report.exitStatus, "cannot determine whether \(key) is held: \(report.silence)")
        }
    }

    /// Prints the leader. With `follow`, it also prints each change, until stdout is closed.
    package func leader(of key: String, follow: Bool, asJSON: Bool) async -> Answer {
        await withLocks(configuration(for: .reading)) { locks in
            for try await leader in locks.leaders(of: key) {
                let report = LeaderReport(key: key, leader: leader)
                let hasReader = try answer(asJSON ? Printable.json(report, onOneLine: true) : report.text)
                guard follow, hasReader else { break }
            }
            return (.success, nil)
        }
    }

    /// Prints the locks that are held.
    package func list(prefix: String, limit: Int, asJSON: Bool) async -> Answer {
        await withLocks(configuration(for: .reading)) { locks in
            let report = ListReport(try await locks.heldLocks(prefix: prefix, limit: limit))
            try answer(asJSON ? Printable.json(report, onOneLine: false) : report.text)
            // A majority of several nodes has all locks, but each shard of a Cluster has its own.
            return (
                nodes.urls.count == 1 && !report.problems.isEmpty ? .unreachable : .success, report.caveat(limit: limit)
            )
        }
    }

    /// Makes a periodic job's last run due again. Without `confirmed`, it only shows the last run.
    package func forgetLastRun(of key: String, confirmed: Bool) async -> Answer {
        await withLocks(configuration(for: confirmed ? .locking : .reading)) { locks in
            guard confirmed else {
                try await locks.connect()
                let runs = StatusReport(try await locks.status(of: key)).runs
                try answer("\(key): \(runs.isEmpty ? "no run is recorded" : runs.joined(separator: "\n"))")
                return (
                    .usage,
                    "nothing was changed; add --yes to forget the last run of \(key), so that it can run again"
                )
            }
            try await locks.connect()
            await EnclosingLocks(keyPrefix: nodes.keyPrefix).warnOfDeadlock(on: key, share: .whole, asking: locks)
            let wait: Duration = nodes.defaultWait(.seconds(30), outlasting: nodes.maximumTTL)
            var status: LockStatus = try await locks.status(of: key)
            if status.lastAttempt?.result == .unfinished {
                // The run may still be in progress. Wait for it, because its result decides which run to forget.
                status = try await locks.withLock(key, wait: .upTo(wait)) { _ in try await locks.status(of: key) }
            }
            var due = status.lastAttempt?.occurrence ?? status.lastRun?.occurrence
            var result = "there is no run to forget"
            // A run that did not succeed under --until-done was never recorded, and the run before it must stay done.
            if due == status.lastRun?.occurrence {
                if let forgotten = try await locks.forgetLastRun(of: key, wait: .upTo(wait)) {
                    result = "the run of \(RunReport.describe(forgotten)) was forgotten"
                    due = max(forgotten, due ?? forgotten)
                }
            }
            try answer("\(key): \(result)")
            if let due { try answer("To repeat the run, replace --once-per and --offset with: --occurrence \(due)") }
            return (.success, nil)
        }
    }

    /// Removes a lock. Without `confirmed`, it only shows the lock's status.
    package func breakLock(_ key: String, confirmed: Bool) async -> Answer {
        await withLocks(configuration(for: confirmed ? .writing : .reading)) { locks in
            guard confirmed else {
                try await locks.connect()
                let status: LockStatus = try await locks.status(of: key)
                try answer("\(StatusReport(status).text)\n\n\(nodes.prefixLine)")
                if status.nodes.allSatisfy({ $0.state == .held(remaining: nil) }) {
                    return (
                        .usage, "nothing was changed; \(key) has no expiry, unlike a lock, so --yes would leave it, too"
                    )
                }
                return (
                    .usage,
                    "nothing was changed; add --yes to take the lock on \(key) away from its holder. The "
                        + "holder notices at its next renewal, and the next holder gets a greater fencing token"
                )
            }
            let broken = try await locks.breakLock(key)
            try answer(broken ? "\(key): the lock was removed" : "\(key): nobody held it")
            return (.success, broken ? nil : "if you expected a holder, check the servers and the \(nodes.prefixLine)")
        }
    }

    /// Lets new nodes vote, and prints the result for each node.
    package func initialize(force: Bool) async -> Answer {
        await withLocks(configuration(for: .writing)) { locks in
            // Connect first, because that error explains what to do about missing replicas.
            if nodes.countsReplicas { try await locks.connect() }
            let report = InitReport(nodes: try await locks.initializeNodes(force: force).map { .init($0) })
            try answer(report.nodes.map { "\($0.text) (\(nodes.prefixLine))" }.joined(separator: "\n"))
            return (report.exitStatus, report.sentence)
        }
    }

    /// Prints the output, and throws if it cannot be written, so that a script that saves it notices. A closed pipe is
    /// not an error, and returns `false`.
    @discardableResult
    private func answer(_ text: String) throws(Unwritten) -> Bool {
        let error = Console.print(text)
        guard error == 0 || error == EPIPE else { throw Unwritten(errno: error) }
        return error == 0
    }

    private struct Unwritten: Error, CustomStringConvertible {
        let errno: Int32
        var description: String { "the output could not be written: \(String(cString: strerror(errno)))" }
    }

    /// Throws if the nodes refuse this client, but not if they are only unreachable.
    private func throwIfRefused(by locks: RedisLocks) async throws(LockError) {
        do {
            try await locks.connect()
        } catch  where error.code == .misconfigured {
            throw error
        } catch {
            // The caller reports unreachable nodes.
        }
    }

    private enum Access { case reading, writing, locking }

    private func configuration(for access: Access) -> RedisLocks.Configuration {
        var configuration = nodes.configuration()
        configuration.holderName = ThisProcess.holderName
        configuration.takesLocks = access != .reading
        configuration.recordsTerms = access == .locking
        return configuration
    }

    func withLocks(_ configuration: RedisLocks.Configuration, _ body: (RedisLocks) async throws -> Answer) async
        -> Answer
    {
        let locks: RedisLocks
        do {
            locks = try RedisLocks(nodes.lockNodes, configuration: configuration, logger: logger)
        } catch {
            let failure = Failure(error)
            return (failure.status, failure.sentence)
        }
        let result: Answer
        do {
            result = try await body(locks)
        } catch let error as LockError {
            let failure = Failure(error)
            result = (failure.status, failure.sentence)
        } catch {
            result = (.software, Failure(.software, "\(error)").sentence)
        }
        await locks.shutdown()
        return result
    }
}
