import Reactor

/// Finds and releases detached leases by their handles. Neither takes a token, so both work on servers that grant nothing.
///
/// A release reads before it deletes. After a lost response, it could not otherwise tell its own deletion from a spent handle.
final class HandleDriver {
    private final class Call {
        let request: LockRequest
        let releases: Bool
        let completion: (HandleResult) -> Void
        var round: HandleRound
        var end: Instant
        /// What the nodes are asked now.
        var question: NodeRequest
        var owner: OwnerID?
        /// The shortest time for which a node keeps the lease, in ms.
        var remaining: Int64 = .max
        var timers: [TimerID?]

        init(_ request: LockRequest, releases: Bool, _ quorum: Quorum, completion: @escaping (HandleResult) -> Void) {
            self.request = request
            self.releases = releases
            self.completion = completion
            round = HandleRound(quorum)
            end = request.budgetEnd
            question = .readOwner(request.terms.names[0])
            timers = Array(repeating: nil, count: quorum.size)
        }
    }

    private let context: EngineContext
    private var calls: [LockRequest.ID: Call] = [:]

    init(_ context: EngineContext) { self.context = context }

    var isEmpty: Bool { calls.isEmpty }

    func admit(_ request: LockRequest, releases: Bool, completion: @escaping (HandleResult) -> Void) {
        let call: Call = Call(request, releases: releases, context.nodes.quorum, completion: completion)
        calls[request.id] = call
        for node in context.nodes.quorum.nodes { ask(node, for: call) }
    }

    /// A cancelled release stops waiting for the servers, but it still tries once.
    func cancel(_ id: LockRequest.ID) {
        guard let call = calls[id] else { return }
        call.end = context.now
        if !call.releases { finish(call, with: .failure(.cancelledWait(call.request.terms.nameStrings))) }
    }

    func close(because cause: ShutdownCause) {
        for (_, call) in calls.sorted(by: { $0.key < $1.key }) {
            finish(call, with: .failure(cause.error(for: call.request.terms.nameStrings)))
        }
    }

    private func ask(_ node: Int, for call: Call, failures: Int = 0) {
        context.reset(&call.timers[node])
        let question: NodeRequest = call.question
        let timeout: Duration = max(
            context.configuration.connectTimeout, context.nodes.timeout(at: node, call.request.terms.times))
        context.nodes.send(question, to: node, deadline: context.now + timeout) { [self] response in
            guard calls[call.request.id] === call, call.question == question else { return }
            count(response, of: node, for: call, failures: failures + 1)
            decide(call)
        }
    }

    private func count(_ response: NodeResponse, of node: Int, for call: Call, failures: Int) {
        switch response {
        case .reply(.owner(let owner, let remaining)) where LockHandle(of: owner) == call.request.handle:
            call.owner = owner
            call.remaining = min(call.remaining, max(remaining, 0))
            call.round.answered(by: node, hasLease: true)
        case .reply(let reply): call.round.answered(by: node, hasLease: reply == .released(1))
        case .failure(let failure):
            guard call.round.failed(at: node, with: failure, isWaitOver: context.now >= call.end) else { return }
            let delay: Duration = BackOff.nodes.delay(failures: failures, using: &context.generator)
            context.reset(&call.timers[node], to: min(context.now + delay, call.end)) {
                self.ask(node, for: call, failures: failures)
            }
        }
    }

    private func decide(_ call: Call) {
        let terms: LockTerms = call.request.terms
        switch (call.round.verdict, call.owner) {
        case (nil, _): break
        case (.found, let owner?) where call.releases && !call.round.isDeletion:
            call.round = call.round.deletion
            call.question = .release(names: terms.names, owner: owner)
            for node in context.nodes.quorum.nodes { ask(node, for: call) }
        case (.found, _): finish(call, with: .success(.milliseconds(call.remaining)))
        case (.missing, _): finish(call, with: .failure(.spentHandle(terms.nameStrings, isRelease: call.releases)))
        case (.unknown, _):
            let reports: [NodeReport] = context.nodes.reports(call.round.failures.map { $0?.outcome })
            finish(call, with: .failure(.undecided(call.round, terms, reports)))
        }
    }

    private func finish(_ call: Call, with result: HandleResult) {
        calls[call.request.id] = nil
        for node in call.timers.indices { context.reset(&call.timers[node]) }
        call.completion(result)
    }
}
