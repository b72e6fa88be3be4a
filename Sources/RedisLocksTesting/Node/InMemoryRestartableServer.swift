import Reactor
import RedisLocks

/// Answers the restart guard. Its requests are not among the kinds that a test can count or make fail.
final class InMemoryRestartableServer: RestartableServer {
    var process: ServerProcess? { server.process }
    /// A restart takes no time here, so it is never before the last response.
    let lastResponse: Instant? = nil
    var isUrgent: () -> Bool = { false }

    private let server: InMemoryServer

    init(_ server: InMemoryServer) { self.server = server }

    func exchangeRecord(
        _ change: BootRecord.Change?, deadline: Instant,
        completion: @escaping (Result<BootRecord.Reading, NodeFailure>) -> Void
    ) {
        soon { [server] in completion(server.withRedis { $0.exchangeRecord(change, at: $1) }) }
    }

    func checkDurability(deadline: Instant, completion: @escaping (Bool?) -> Void) {
        soon { [server] in completion(server.isDurable) }
    }

    /// Only a promoted server is asked, and these are never promoted.
    func checkFlush(deadline: Instant, completion: @escaping (Bool?) -> Void) { soon { completion(false) } }

    func restore(_ job: RememberedJob, deadline: Instant, completion: @escaping (NodeFailure?) -> Void) {
        server.withRedis { $0.restore(job, at: $1) }
        soon { completion(nil) }
    }

    private func soon(_ action: @escaping () -> Void) { _ = server.time.schedule(at: server.time.now, action) }
}
