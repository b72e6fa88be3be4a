import Hiredis
import Reactor

/// Brings one request, whose keys have one slot, to the master that serves it.
final class SlotRequest {
    private let request: NodeRequest
    private let slot: Int
    private let shards: Shards
    private let timers: any TimerScheduler
    private let deadline: Instant
    private let completion: MasterNode.Completion
    /// No retry begins after half of the time has passed, because a retry that times out has an unknown outcome.
    private let lastRetry: Instant
    private var redirections = 0
    private var delay = Duration.milliseconds(2)

    init(
        _ request: NodeRequest, for name: LockName, _ shards: Shards, timers: any TimerScheduler, deadline: Instant,
        completion: @escaping MasterNode.Completion
    ) {
        self.request = request
        self.shards = shards
        self.timers = timers
        self.deadline = deadline
        self.completion = completion
        slot = HashSlot.of(name.bytes)
        lastRetry = timers.now + (deadline - timers.now) / 2
    }

    func start() {
        if let master = shards.master(of: slot) { return send(to: master) }
        shards.refresh(by: deadline) { [self] failure in
            if let master = shards.master(of: slot) { return send(to: master) }
            fail(failure ?? shards.unserved(slot))
        }
    }

    private func send(to master: any MasterNode, isAsking: Bool = false) {
        master.send(request, isAsking: isAsking, deadline: deadline) { [self] response, reading in
            guard let failure = response.failure, !shards.isClosed else {
                return completion(response, shards.filter(reading, of: master))
            }
            guard let redirection = failure.redirection else { return failed(failure, at: master) }
            follow(redirection, from: master, failure)
        }
    }

    private func failed(_ failure: NodeFailure, at master: any MasterNode) {
        let address = shards.address(of: master)
        // The master was removed from the slot map while the request waited to be sent.
        if failure.effect == .notApplied, address == nil, shards.seed == nil, mayRedirect() { return start() }
        if failure.effect != .permanent, shards.seed == nil { shards.discovery.refresh(suspecting: address) }
        fail(failure)
    }

    private func follow(_ redirection: Redirection, from master: any MasterNode, _ failure: NodeFailure) {
        switch (redirection, shards.address(of: master)) {
        case (.moved(_, let target), let teller?) where mayRedirect():
            shards.discovery.moved(slot, to: target.relative(to: teller))
            start()
        case (.ask(_, let target), let teller?) where mayFollowKeys && mayRedirect():
            guard let receiver = shards.node(at: target.relative(to: teller)) else { return fail(failure) }
            send(to: receiver, isAsking: true)
        // The seed, or a former master.
        case (.moved, nil), (.ask, nil):
            guard mayRedirect() else { return fail(failure) }
            guard shards.seed != nil else { return start() }
            shards.refresh(by: deadline) { [self] refusal in shards.seed == nil ? start() : fail(refusal ?? failure) }
        case (.ask, _), (.tryAgain, _): retryWhenMoved()
        case (.moved, _), (.clusterDown, _), (.unknownEndpoint, _):
            if shards.seed == nil { shards.discovery.refresh(suspecting: shards.address(of: master)) }
            fail(failure)
        }
    }

    /// Whether the request can follow `ASK`. A server that imports a slot refuses a script unless it has all its keys,
    /// and the key of a free name exists on neither server.
    private var mayFollowKeys: Bool {
        switch request {
        case .extend, .release, .breakLock, .occurrence, .readHolder, .readOwner, .lastRun, .lastAttempt, .account,
            .firstStart:
            true
        default: false
        }
    }

    private func mayRedirect() -> Bool {
        redirections += 1
        return redirections <= Redirection.limit && timers.now < deadline
    }

    private func retryWhenMoved() {
        delay = min(delay * 2, .milliseconds(100))
        guard timers.now + delay < lastRetry else {
            let reason =
                "slot \(slot) is being moved to another master; if that move was abandoned, finish it by "
                + "`redis-cli --cluster fix`."
            return fail(NodeFailure(.notApplied, .refused(reason)))
        }
        redirections = 0
        _ = timers.schedule(at: timers.now + delay) { self.start() }
    }

    private func fail(_ failure: NodeFailure) { completion(.failure(failure), nil) }
}
