import Logging
import Metrics
import Reactor
import ServiceLifecycle

/// Repeats the steps of a service until it is shut down, and backs off after their errors.
struct ServiceLoop: Sendable {
    /// How long one step waits. It then reports an outage, or reads the wall clock again.
    static let longestWait: Duration = .seconds(30)
    private static let backOff = BackOff(first: .seconds(1), ceiling: longestWait)

    let client: LockClient
    let name: String

    var logger: Logger { client.observer.serviceLogger }
    var isOver: Bool { client.isCallerStopping }

    /// - Parameters:
    ///   - step: one term, one attempt to run a job, or one wait.
    ///   - longestPause: limits the back-off after an error.
    func run(_ step: () async throws -> Void, longestPause: () -> Duration = { longestWait }) async throws {
        try await repeatUntilOver(step, longestPause)
        // A group reports the first service that ends, and that may be this one.
        if case .failedStart(let error) = client.engine.shutdownCause { throw error }
    }

    private func repeatUntilOver(_ step: () async throws -> Void, _ longestPause: () -> Duration) async throws {
        // An alert sees the first increase only if the counter has existed before.
        let errors: Counter = LockMetrics.failures(ofService: name)
        var failures: Int = 0
        while !isOver {
            let start: Instant = client.now
            do {
                try await step()
                failures = 0
            } catch {
                if error is CancellationError, isOver { return }
                if let own = error as? LockError, !own.isThrownByBody {
                    if own.code == .closed || own.code == .leaseLost(.shutdown) && own.bodyError == nil { return }
                    guard own.isTransient || own.isLeaseLost else { throw own }
                }
                errors.increment()
                report(error)
                failures = client.now - start < Self.longestWait ? failures + 1 : 1
                await pause(for: min(Self.backOff.longest(failures: failures), longestPause()))
            }
        }
    }

    /// Ends early at a graceful shutdown or a cancellation.
    func pause(for duration: Duration) async {
        try? await cancellingAtGracefulShutdown { [client] in try await client.clock.sleep(for: duration) }
    }

    /// Runs `body` under the lock, and returns `false` if somebody else keeps it or the shutdown begins first.
    func hold(_ request: LockRequest, _ body: LockBody.Closure<Void>) async throws -> Bool {
        let lease: Lease?
        do {
            lease = try await Standby(client: client, request: request).acquire()
        } catch let error as LockError where error.code == .waitTimedOut {
            return false
        }
        guard let lease else { return false }
        try await LeaseScope(client: client, request: request, mode: .confirmed, granted: lease).run(isolation: nil) {
            try await $0.raisingTokensAtRefusal(body)
        }
        return true
    }

    private func report(_ error: any Error) {
        var metadata: Logger.Metadata = ["service": "\(name)", "error": "\(error)"]
        metadata["body_error"] = (error as? LockError)?.bodyError.map { "\($0)" }
        logger.warning("A service has had an error, and goes on", metadata: metadata)
    }
}

extension LockClient {
    /// Whether the current task should end, because it, its service or this client is being stopped.
    var isCallerStopping: Bool { Task.isCancelled || Task.isShuttingDownGracefully || hasShutDown }
}

extension Lease {
    /// If the servers' tokens are behind the fence that has refused `body`, the next holder would be refused, too.
    nonisolated(nonsending) func raisingTokensAtRefusal<Value>(_ body: LockBody.Closure<Value>) async throws -> Value {
        do {
            return try await body(self)
        } catch let stale as StaleFence where stale.token == fencingToken {
            if let seen = stale.seen { await raiseTokens(above: seen) }
            throw stale
        }
    }
}
