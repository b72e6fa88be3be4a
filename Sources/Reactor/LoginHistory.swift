/// Remembers whether a client has logged in to a server, or to any server of a Sentinel service or a Cluster.
///
/// After that, a refused login is an outage and no mistake in the settings: tokens expire, certificates are replaced,
/// and a restarted server may not have its users yet.
///
/// Guard: it is used on one Reactor only.
package final class LoginHistory: @unchecked Sendable {
    /// Ends the message of a refusal that counts as an outage.
    package static let outageRemark: String = "This client has logged in before, so it will try again."

    /// Gets the reason when a login fails after an earlier success. If a server repeats its reason, that is once a minute.
    package var onFailure: (String) -> Void
    package var hasLoggedIn: Bool = false
    private var lastReports: [String: (reason: String, time: Instant)] = [:]

    package init(onFailure: @escaping (String) -> Void = { _ in }) {
        self.onFailure = onFailure
    }

    /// - Parameter gist: stands for `reason` in the check for repetitions, if that has details that vary.
    package func failed(at server: String, because reason: String, gist: String? = nil, now: Instant = .now) {
        guard hasLoggedIn else { return }
        let gist: String = gist ?? reason
        if let last = lastReports[server], last.reason == gist, now - last.time < .seconds(60) { return }
        lastReports[server] = (gist, now)
        onFailure(reason)
    }

    package func succeeded(at server: String) { lastReports[server] = nil }
}
