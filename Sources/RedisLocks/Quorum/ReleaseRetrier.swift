import Reactor

/// Releases in the background: after a failed attempt, and at nodes that did not answer a lease's own release.
final class ReleaseRetrier {
    private struct Release {
        let request: NodeRequest
        let node: Int
        let ttl: Duration
        let isPatient: Bool
        var end: Instant
        var failures = 0
    }

    /// After a longer stall, a late grant is left to expire.
    private static let longestStall: Duration = .seconds(600)
    /// Each waits for a connection, and costs memory until then. If there are more, the others wait for one ttl only.
    private static let mostPatient = 1024

    private let nodes: NodeGroup
    private let timers: any TimerScheduler
    private var generator: any RandomNumberGenerator
    private var patientCount = 0

    init(_ nodes: NodeGroup, runtime: LockRuntime) {
        self.nodes = nodes
        timers = runtime.timers
        generator = runtime.makeGenerator()
    }

    /// Repeated if it may have been lost with its connection, and if the server is busy or cannot write.
    ///
    /// `mayGrantLater`: an acquire may lie unread in the socket of a server that stands still. When the server goes on,
    /// it grants the names to this owner, which is gone: they would be blocked for a whole ttl.
    func release(_ terms: LockTerms, owner: OwnerID, at node: Int, mayGrantLater: Bool) {
        let isPatient = mayGrantLater && patientCount < Self.mostPatient
        if isPatient { patientCount += 1 }
        // A key that is there already expires within a ttl.
        let ttl = terms.times.keyLifetime
        let end = timers.now + (isPatient ? max(ttl, Self.longestStall) : ttl)
        let request = NodeRequest.release(names: terms.names, owner: owner, kind: terms.kind)
        send(Release(request: request, node: node, ttl: ttl, isPatient: isPatient, end: end))
    }

    private func send(_ release: Release) {
        nodes.send(release.request, to: release.node, deadline: release.end) { response in
            if !self.sendsAgain(release, after: response), release.isPatient { self.patientCount -= 1 }
        }
    }

    private func sendsAgain(_ release: Release, after response: NodeResponse) -> Bool {
        // On a clock that is moved by hand, the timer of a client that has ended would wait for ever.
        guard let failure = response.failure, nodes.state != .closed else { return false }
        switch (failure.effect, failure.outcome) {
        case (.ambiguous, _), (.notApplied, .refused): break
        default: return false
        }
        var release = release
        release.failures += 1
        // The server answers again, so it has read everything before.
        if case .refused = failure.outcome { release.end = min(release.end, timers.now + release.ttl) }
        let next = timers.now + BackOff.delay(failures: release.failures, hint: nil, using: &generator)
        guard next < release.end else { return false }
        _ = timers.schedule(at: next) { [release] in self.send(release) }
        return true
    }
}
