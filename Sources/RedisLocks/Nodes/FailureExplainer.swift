import Hiredis

/// Says why a request has got no response, from what is known about the node's connection at this moment.
struct FailureExplainer {
    let history: ConnectionHistory
    /// The address that the connection uses now.
    let location: String
    let sentinel: SentinelDiscovery?
    let isShard: Bool

    func outcome(of error: RedisError) -> NodeOutcome {
        let cause: NodeOutcome.Cause? = NodeOutcome.Cause(error)
        switch error.code {
        case .authenticationFailed, .refused, .invalidURL, .unsupportedTLS, .insecureCredentials, .unsupportedCommand:
            return .refused(error.message, cause)
        case .timedOut: return silence
        case .connectFailed, .connectTimedOut, .resolutionFailed:
            return .unreachable(withAnnouncer(error.message), cause)
        default: return .unreachable(error.message, cause)
        }
    }

    /// The outcome of a timeout. "No answer in time" would hide that there is no connection, and why.
    var silence: NodeOutcome {
        if let outage = history.outage { return .unreachable(withAnnouncer(outage.message), NodeOutcome.Cause(outage)) }
        if location != history.lastReached, let disagreement = sentinel?.disagreement {
            return .unreachable("\(location) does not answer. \(disagreement)")
        }
        return announcer == nil ? .timedOut : .unreachable(withAnnouncer("\(location) does not answer."))
    }

    /// Who has announced the present address, if nothing has ever answered there.
    private var announcer: Announcer? {
        guard location != history.lastReached else { return nil }
        if isShard { return .cluster }
        guard let sentinel, sentinel.knowsMaster, sentinel.disagreement == nil else { return nil }
        return .sentinels
    }

    private func withAnnouncer(_ reason: String) -> String {
        announcer.map { "\(reason) \($0.advice(about: location))" } ?? reason
    }
}
