import Hiredis
import Reactor

/// Remembers how a node's connection has fared, and decides which of its changes are news for the log.
struct ConnectionHistory {
    /// The address of the last connection that was ready.
    private(set) var lastReached: String?
    /// Why the node is disconnected; `nil` while it is connected or needs no connection.
    private(set) var outage: RedisError?
    private var wasReady: Bool = false
    private var isReportedUnreachable: Bool = false
    private var reportedLimitations: [NodeEvent] = []
    /// The last refusal that was logged: later requests try the node again, and are refused for the same reason.
    private var reportedRefusal: String?

    mutating func connected(to location: String, limitations: [NodeEvent]) -> [NodeEvent] {
        let news: [NodeEvent] = limitations.filter { !reportedLimitations.contains($0) }
        reportedLimitations = limitations
        reportedRefusal = nil
        outage = nil
        lastReached = location
        wasReady = true
        isReportedUnreachable = false
        return [.connected] + news
    }

    /// Records any health but `ready`.
    mutating func changed(to health: RedisHealth) -> NodeEvent? {
        if health != .connecting { outage = nil }
        switch health {
        case .refused(let error): return refused(error)
        case .backingOff(_, let error):
            outage = error
            // `LoginHistory` reports the logins of all the node's connections.
            if error.code == .refused, !error.isLoginOutage { return refused(error) }
            guard wasReady else { return unreachable(error) }
            wasReady = false
            return .disconnected(error.message)
        case .idle, .connecting, .ready, .closed: return nil
        }
    }

    private mutating func unreachable(_ error: RedisError) -> NodeEvent? {
        guard !isReportedUnreachable, !error.isLoginOutage else { return nil }
        isReportedUnreachable = true
        return .unreachable(error.message)
    }

    private mutating func refused(_ error: RedisError) -> NodeEvent? {
        wasReady = false
        guard reportedRefusal != error.gist else { return nil }
        reportedRefusal = error.gist
        return .refused(error.message)
    }
}
