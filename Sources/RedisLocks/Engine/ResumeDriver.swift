/// Takes over detached leases, with one attempt each. They skip the ``WaitQueue``, whose tasks may be waiting for that very lock.
final class ResumeDriver {
    private final class Takeover {
        let request: LockRequest
        let completion: (AcquireResult) -> Void
        /// `nil` until the nodes are connected.
        var attempt: AttemptDriver?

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
        takeover.completion(.failed(.cancelledWait(takeover.request.terms.nameStrings)))
    }

    func close() {
        for takeover in inOrder {
            takeover.attempt?.abandon(isClosing: true)
            takeover.completion(.failed(.closedClient(takeover.request.terms.nameStrings)))
        }
        takeovers = [:]
    }

    private func begin(_ takeover: Takeover) {
        let id = takeover.request.id
        takeover.attempt = AttemptDriver(takeover.request, block: 1, isTracked: false, context) { [weak self] in
            self?.handle($0, of: id)
        }
    }

    private func handle(_ event: AttemptDriver.Event, of id: LockRequest.ID) {
        guard let takeover = takeovers[id], let attempt = takeover.attempt else { return }
        let result: AcquireResult
        switch event {
        case .vote, .askedAgain: return
        case .granted(let tokens, let deadline):
            var grant = leases.add(for: takeover.request, wonBy: attempt, tokens: tokens, deadline: deadline)
            grant.attempts = 1
            result = .granted(grant)
        case .refused(let refusal):
            var diagnosis = WaitDiagnosis(context.nodes.quorum)
            diagnosis.refused(refusal, outcomes: attempt.round.outcomes)
            let error = diagnosis.error(for: takeover.request, nodes: context.nodes, at: context.now)
            let failure = error?.code == .waitTimedOut ? nil : error
            result = .failed(failure ?? .spentHandle(takeover.request.terms.nameStrings))
        }
        takeovers[id] = nil
        takeover.completion(result)
    }
}
