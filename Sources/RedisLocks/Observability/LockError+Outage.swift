extension LockError {
    /// The error of a call that too few nodes have served. If they refuse the login, it is `misconfigured`, as it is for
    /// a client that has never logged in.
    static func outage(_ sentence: String, names: [String] = [], nodes: [NodeReport]) -> LockError {
        let refusals: [String] = nodes.filter { $0.cause == .loginOutage }.compactMap(\.reasonWithAddress)
        guard let reason = refusals.first, Quorum(of: nodes.count).isPrevented(by: refusals.count) else {
            return LockError(.quorumUnreachable, sentence, names: names, nodes: nodes)
        }
        return LockError(.misconfigured, "The client cannot log in: \(reason)", names: names, nodes: nodes)
    }

    /// Whether a server has refused a login that worked before, for example because a token has expired.
    ///
    /// The code is then ``Code/misconfigured``, but the call may succeed if you repeat it later.
    public var isLoginOutage: Bool {
        guard code == .misconfigured, !nodes.isEmpty else { return false }
        let refusals: Int = nodes.count { $0.cause == .loginOutage }
        return Quorum(of: nodes.count).isPrevented(by: refusals)
    }

    /// Whether the library's own loops go on after this error.
    var isTransient: Bool { code.isRetryable || isLoginOutage }
}
