import Reactor

/// Releases in the background: after a failed attempt, and at nodes that did not answer a lease's own release.
final class ReleaseRetrier {
    private struct Release {
        let request: NodeRequest
        let node: Int
        let ttl: Duration
        let outlastsStall: Bool
        let isAwaited: Bool
        var end: Instant
        var failures = 0
    }

    /// After a longer stall, a late grant is left to expire.
    private static let longestStall: Duration = .seconds(600)
    /// How many releases may wait out a stall. Each uses memory until there is a connection, so any further ones wait
    /// for only one ttl.
    private static let mostOutlasting = 1024

    private let nodes: NodeGroup
    private let timers: any TimerScheduler
    private var generator: any RandomNumberGenerator
    private var outlastingCount = 0
    /// The number of awaited releases that each node has yet to answer.
    private var awaited: [Int: Int] = [:]
    private var onSettled: (() -> Void)?

    private var isSettled: Bool {
        nodes.quorum.isReached(by: nodes.quorum.nodes.count { awaited[$0, default: 0] == 0 })
    }

    init(_ nodes: NodeGroup, runtime: LockRuntime) {
        self.nodes = nodes
        timers = runtime.timers
        generator = runtime.makeGenerator()
    }

    /// Sends a release, and repeats it if it may have been lost, or if the server is busy or cannot write.
    ///
    /// `mayGrantLater` means that an acquire may be waiting in the socket of a stalled server. When that server
    /// resumes, it grants the names to an owner that is gone, which would block them for a whole ttl.
    func release(_ terms: LockTerms, owner: OwnerID, at node: Int, mayGrantLater: Bool, isAwaited: Bool = false) {
        if isAwaited { awaited[node, default: 0] += 1 }
        let outlastsStall = mayGrantLater && outlastingCount < Self.mostOutlasting
        if outlastsStall { outlastingCount += 1 }
        // A key that is there already expires within a ttl.
        let ttl = terms.times.keyLifetime
        let end = timers.now + (outlastsStall ? max(ttl, Self.longestStall) : ttl)
        let request = NodeRequest.release(names: terms.names, owner: owner, kind: terms.kind)
        send(
            Release(
                request: request, node: node, ttl: ttl, outlastsStall: outlastsStall, isAwaited: isAwaited, end: end))
    }

    /// Calls `completion` once: when a majority of the nodes has no awaited release left, or at `deadline`.
    func whenSettled(by deadline: Instant, _ completion: @escaping () -> Void) {
        guard !isSettled else { return completion() }
        let timer: TimerID = timers.schedule(at: deadline) { self.onSettled.take()?() }
        onSettled = { [timers] in
            timers.cancel(timer)
            completion()
        }
    }

    private func send(_ release: Release) {
        nodes.send(release.request, to: release.node, deadline: release.end) { response in
            if !self.sendsAgain(release, after: response) { self.end(release) }
        }
    }

    private func end(_ release: Release) {
        if release.outlastsStall { outlastingCount -= 1 }
        guard release.isAwaited else { return }
        awaited[release.node, default: 0] -= 1
        if isSettled { onSettled.take()?() }
    }

    private func sendsAgain(_ release: Release, after response: NodeResponse) -> Bool {
        // Do not retry after a shutdown. With a manual test clock, the timer would stay pending forever.
        guard let failure = response.failure, nodes.state != .closed else { return false }
        switch (failure.effect, failure.outcome) {
        case (.ambiguous, _), (.notApplied, .refused): break
        default: return false
        }
        var release = release
        release.failures += 1
        // The server answers again, so it has read all earlier requests.
        if case .refused = failure.outcome { release.end = min(release.end, timers.now + release.ttl) }
        let next = timers.now + BackOff.nodes.delay(failures: release.failures, using: &generator)
        guard next < release.end else { return false }
        _ = timers.schedule(at: next) { [release] in self.send(release) }
        return true
    }
}
