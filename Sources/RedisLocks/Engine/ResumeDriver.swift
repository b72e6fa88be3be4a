import Reactor

/// Takes over detached leases, with one attempt each. They skip the ``WaitQueue``, whose tasks may be waiting for that very lock.
///
/// A takeover that waits for the servers repeats the rounds of its attempt. A new attempt would find the handle spent.
final class ResumeDriver {
    private final class Takeover {
        let request: LockRequest
        let completion: (AcquireResult) -> Void
        /// `nil` until the nodes are connected.
        var attempt: AttemptDriver?
        /// The nodes that have neither the handle nor our owner value.
        var denials: NodeSet = []
        var failures: Int = 0

        var mayBeSpent: Bool { attempt?.round.mayHaveWritten ?? false }

        init(_ request: LockRequest, completion: @escaping (AcquireResult) -> Void) {
            self.request = request
            self.completion = completion
        }
    }

    private let context: EngineContext
    private let leases: LeaseDriver
    private var takeovers: [LockRequest.ID: Takeover] = [:]

    init(_ context: EngineContext, leases: LeaseDriver) {
        self.context = context
        self.leases = leases
    }

    var isEmpty: Bool { takeovers.isEmpty }
    private var inOrder: [Takeover] { takeovers.values.sorted { $0.request.id < $1.request.id } }

    func admit(_ request: LockRequest, completion: @escaping (AcquireResult) -> Void) {
        let takeover = Takeover(request, completion: completion)
        takeovers[request.id] = takeover
        if context.nodes.state == .ready { begin(takeover) } else { context.nodes.connect() }
    }

    func nodesAreReady() { inOrder.filter { $0.attempt == nil }.forEach(begin) }

    func cancel(_ id: LockRequest.ID) {
        guard let takeover = takeovers.removeValue(forKey: id) else { return }
        takeover.attempt?.abandon()
        let error: LockError = .cancelledWait(takeover.request.terms.nameStrings)
        takeover.completion(.failed(error.describingHandle(mayBeSpent: takeover.mayBeSpent)))
    }

    func close(because cause: ShutdownCause) {
        for takeover in inOrder {
            takeover.attempt?.abandon(isClosing: true)
            let error: LockError = cause.error(for: takeover.request.terms.nameStrings)
            takeover.completion(.failed(error.describingHandle(mayBeSpent: takeover.mayBeSpent)))
        }
        takeovers = [:]
    }

    private func begin(_ takeover: Takeover) {
        let request: LockRequest = takeover.request
        let owner: OwnerID? = request.handle.map(context.makeOwner().succeeding)
        takeover.attempt = AttemptDriver(request, owner: owner, block: 1, isTracked: false, context) { [weak self] in
            self?.handle($0, of: request.id)
        }
        guard request.waitsForServers else { return }
        // Even a takeover that does not wait has time to ask again after a lost response.
        takeover.attempt?.continues(until: max(request.budgetEnd, context.now + context.configuration.connectTimeout))
        takeover.attempt?.nextRound = { [weak self] in self?.nextRound(of: request.id, after: $0) }
    }

    private func nextRound(of id: LockRequest.ID, after refusal: AcquireRound.Refusal) -> Instant? {
        guard let takeover = takeovers[id] else { return nil }
        let error: LockError = error(of: takeover, after: refusal)
        guard error.code == .quorumUnreachable || error.code == .fencingUnavailable || error.isLoginOutage else {
            return nil
        }
        if let pause = error.remainingPause, let expiry = takeover.request.expiry, !takeover.mayBeSpent {
            // Fail now if the pause will outlast the lock, so that the caller can still release it.
            guard context.now + pause < expiry else { return nil }
        }
        let end: Instant = takeover.request.budgetEnd
        guard context.now < end else { return nil }
        takeover.failures += 1
        return min(context.now + BackOff.nodes.delay(failures: takeover.failures, using: &context.generator), end)
    }

    private func error(of takeover: Takeover, after refusal: AcquireRound.Refusal) -> LockError {
        let request: LockRequest = takeover.request
        let spent: LockError = .spentHandle(request.terms.nameStrings)
        var refusal: AcquireRound.Refusal = refusal
        if request.waitsForServers {
            if context.nodes.quorum.isPrevented(by: takeover.denials.count) { return spent }
            if let expiry = request.expiry, context.now > expiry, !takeover.mayBeSpent { return spent }
            // The silent nodes may complete a majority that has the handle.
            if case .contended = refusal { refusal = .unreachable }
        }
        var diagnosis: WaitDiagnosis = WaitDiagnosis(context.nodes.quorum)
        diagnosis.refused(refusal, outcomes: takeover.attempt?.round.outcomes ?? [])
        guard let error = diagnosis.error(for: request, nodes: context.nodes, at: context.now),
            error.code != .waitTimedOut
        else { return spent }
        return error.describingHandle(mayBeSpent: takeover.mayBeSpent)
    }

    private func handle(_ event: AttemptDriver.Event, of id: LockRequest.ID) {
        guard let takeover = takeovers[id], let attempt = takeover.attempt else { return }
        let result: AcquireResult
        switch event {
        case .vote(.reply(.held), let node): return takeover.denials.insert(node)
        case .vote, .askedAgain: return
        case .granted(let tokens, let deadline):
            var grant = leases.add(for: takeover.request, wonBy: attempt, tokens: tokens, deadline: deadline)
            grant.attempts = 1
            result = .granted(grant)
        case .refused(let refusal): result = .failed(error(of: takeover, after: refusal))
        }
        takeovers[id] = nil
        takeover.completion(result)
    }
}
