import Reactor

/// One pipelined connection to one server, kept up while there is demand.
///
/// - Belongs to the Reactor: every call is made there, every callback comes there. A completion is called exactly once,
///   and never before ``submit(_:deadline:completion:)-(RedisCommand,_,_)`` has returned.
/// - Commands are sent in the order of submission, those of one turn together. While there is no connection they
///   wait for one, until their deadline.
/// - Errors that the server replies with are replies: `.success(.error(...))`.
/// - Must be closed by whoever made it; it keeps itself alive until then.
package final class RedisConnection {
    private let configuration: RedisConfiguration
    let reactor: Reactor
    let connector: Connector

    private let queue = RequestQueue()
    private var timer: (id: TimerID, deadline: Instant)?
    /// Which scripts the server has again since it lost one, and so all of them; `nil` if it never did. The others go by their
    /// source: if one went by its digest, and again after a refusal, what was sent behind it would come before it. That may still
    /// happen to what is under way when the first refusal comes.
    private var regainedScripts: Set<RedisScript>?
    private var isClosing = false
    private var drainCompletion: (() -> Void)?
    private var drainTimer: TimerID?

    /// Asked when a connection was lost: whether to replace it without a command that asks for it.
    package var isWanted: () -> Bool = { false }

    /// Asked before each back-off: whether to try again within 100 ms, however often that has failed.
    package var isUrgent: () -> Bool = { false }

    /// Told when the server does not register what was to be tracked: it will not tell of changes.
    package var onTrackingRefused: ((RedisServerError) -> Void)?

    /// Told each change of ``health``. Called wherever the change happens; must not block.
    package var onHealthChange: ((RedisHealth) -> Void)?

    /// - Throws: ``RedisError`` `insecureCredentials` for a password that would cross a network in the clear,
    ///   `invalidURL` for settings that make no sense.
    package convenience init(
        url: RedisURL,
        configuration: RedisConfiguration = RedisConfiguration(),
        reactor: Reactor,
        preamble: RedisPreamble = .none
    ) throws(RedisError) {
        try self.init(
            url: url, configuration: configuration, reactor: reactor, preamble: preamble,
            lookup: configuration.lookup)
    }

    init(
        url: RedisURL, configuration: RedisConfiguration, reactor: Reactor, preamble: RedisPreamble,
        lookup: @escaping Resolver.Lookup
    ) throws(RedisError) {
        try configuration.validate()
        // An address that a provider gives is checked at each attempt.
        if configuration.endpoints == nil { try url.checkCredentials(for: configuration) }
        self.configuration = configuration
        self.reactor = reactor
        connector = Connector(
            url: url, configuration: configuration, preamble: preamble, reactor: reactor, lookup: lookup)
    }

    package var health: RedisHealth { connector.health }

    /// How many times a connection was made ready: a change tells that one was replaced.
    package var generation: UInt64 { connector.generation }

    /// How many commands wait for a connection or a reply, abandoned ones included.
    package var pendingCount: Int { queue.count }
    /// When the reply that is being told had arrived at the latest.
    package var lastArrival: Instant { connector.readyLink?.lastRead ?? reactor.now }

    /// When the last reply came, on this connection or an earlier one.
    package private(set) var lastReply: Instant?

    /// The host and port of the present server, or its path.
    package var location: String { connector.location }

    /// `nil` while there is no connection.
    package private(set) var roundTrip: RoundTrip?

    /// The present link, for tests.
    var link: Link? { connector.readyLink }

    // MARK: Commands

    /// Sends a command as soon as it can be sent.
    ///
    /// - Parameters:
    ///   - deadline: when to give up waiting. A command that was sent keeps its place; its late reply is dropped.
    ///   - completion: gets the reply, or a ``RedisError`` that says whether the server may have executed the command.
    @discardableResult
    package func submit(
        _ command: RedisCommand,
        deadline: Instant,
        completion: @escaping (Result<RedisValue, RedisError>) -> Void
    ) -> RequestID {
        submit(.command(command), deadline: deadline, completion: completion)
    }

    /// Hands what was submitted in this turn to the socket now, not at the end of the turn.
    package func hurry() {
        reactor.checkIsolated()
        connector.readyLink?.hurry()
    }

    /// Completes the command with `cancelled`, at once. If it was sent, the server executes it all the same.
    package func cancel(_ id: RequestID) {
        reactor.checkIsolated()
        guard let request = queue.find(id), let complete = retire(request) else { return }
        let error = RedisError(
            .cancelled, "\(request.name) was cancelled.", mayHaveBeenExecuted: request.sentAt != nil)
        complete(.failure(error))
        settle()
    }

    func submit(
        _ work: Request.Work,
        deadline: Instant,
        patience: Duration? = nil,
        trackedKeys: [[UInt8]] = [],
        completion: @escaping (Result<RedisValue, RedisError>) -> Void
    ) -> RequestID {
        reactor.checkIsolated()
        let request = queue.makeRequest(
            work, deadline: deadline, patience: patience, trackedKeys: trackedKeys, completion: completion)
        let now = reactor.now
        do throws(RedisError) {
            try check(request, at: now)
        } catch {
            reactor.atEndOfTurn { completion(.failure(error)) }
            return request.id
        }
        if connector.isReady, !queue.hasWaiting, !queue.isBlocked {
            arm(at: deadline)
            queue.addAhead()
            send(request, at: now)
            return request.id
        }
        queue.add(request)
        waitForConnection(request)
        if connector.isReady {
            sendWaiting()
        } else if let refusal = connector.demand(by: self) {
            _ = retire(request)
            reactor.atEndOfTurn { completion(.failure(refusal)) }
        }
        return request.id
    }

    private func check(_ request: Request, at now: Instant) throws(RedisError) {
        if isClosing { throw closedError(sent: false) }
        if request.changesReplies {
            throw RedisError(.unsupportedCommand, "\(request.name) cannot run on a shared connection.")
        }
        if queue.count >= configuration.maximumPending {
            throw RedisError(
                .overloaded,
                "\(queue.count) commands wait for \(connector.label) already; the limit is maximumPending.")
        }
        if request.deadline <= now { throw connector.timeOutError(of: request) }
    }

    private func sendWaiting() {
        while connector.isReady, !queue.isBlocked, let request = queue.popUnsent() {
            guard send(request, at: reactor.now) else { return }
        }
    }

    /// Reads a key so that it is registered. A refusal comes before the reply to what follows.
    private func register(_ key: [UInt8], for request: Request) {
        var read = RedisCommand(verb: "PTTL")
        read.append(bytes: key)
        if send(.registerNext, aheadOf: request) { send(read, aheadOf: request) }
    }

    @discardableResult
    private func send(_ command: RedisCommand, aheadOf request: Request) -> Bool {
        guard connector.send(command) else { return false }
        let ahead = queue.makeRequest(.command(command), deadline: request.deadline) {
            guard command != .asking, case .success(.error(let refusal)) = $0 else { return }
            if Redirection(refusal) == nil { self.onTrackingRefused?(refusal) }
        }
        queue.addAhead()
        queue.noteSent(ahead, at: reactor.now)
        return true
    }

    /// Returns whether it was sent; if not, it waits for the next connection.
    @discardableResult
    private func send(_ request: Request, at now: Instant) -> Bool {
        for key in request.trackedKeys { register(key, for: request) }
        if request.isAsking { send(.asking, aheadOf: request) }
        if let regainedScripts, let script = request.script, !regainedScripts.contains(script) {
            request.isBySource = true
        }
        if connector.send(request.makeCommand()) {
            request.expectAnswer(at: now)
            let timer = request.timer.take()
            if let timer { reactor.cancel(timer) }
            if timer != nil || request.patience != nil { arm(at: request.deadline) }
            queue.noteSent(request, at: now)
            return true
        }
        queue.pushBackUnsent(request)
        if request.timer == nil { waitForConnection(request) }
        return false
    }

    /// A timer for each: there may be very many requests, and checking all of them at each deadline would be slow.
    private func waitForConnection(_ request: Request) {
        request.timer = reactor.schedule(at: request.deadline) {
            request.timer = nil
            guard let complete = self.queue.retire(request) else { return }
            complete(.failure(self.connector.timeOutError(of: request)))
            self.settle()
        }
    }

    private func retire(_ request: Request) -> Request.Completion? {
        if let timer = request.timer.take() { reactor.cancel(timer) }
        return queue.retire(request)
    }

    // MARK: Replies

    private func receive(_ value: RedisValue) {
        guard let request = queue.oldestSent else { return connector.replace(afterUnasked: value) }
        if case .error(let error) = value, error.isAuthenticationFailure, configuration.logins != nil {
            // A proxy may keep a connection open after its token has expired. Only a new one logs in again.
            let sentence: String = "\(connector.label) no longer accepts this connection's login (\(error.code))."
            return connector.replace(because: RedisError(.authenticationFailed, sentence, serverError: error))
        }
        connector.confirmHealthy()
        let arrival: Instant = lastArrival
        lastReply = arrival
        if let sentAt = request.sentAt { roundTrip?.record(arrival - sentAt) }
        queue.removeOldestSent()
        if case .error(let error) = value, error.code == "NOSCRIPT", request.script != nil, !request.isBySource,
            !request.isAbandoned
        {
            regainedScripts = []
            guard queue.isBlocked else {
                _ = send(request, at: reactor.now)
                return
            }
            queue.appendUnsent(request)
            return waitForConnection(request)
        }
        if request.isBySource, !request.isAbandoned, let script = request.script {
            regainedScripts?.insert(script)
        }
        if let complete = queue.retire(request) { complete(.success(value)) }
        if request.isWait { sendWaiting() }
        settle()
    }

    private func lose(_ error: RedisError) {
        (regainedScripts, roundTrip) = (nil, nil)
        fail(queue.takeSent(), with: error.told(sent: true))
        fail(queue.boundUnsent, with: error.told(sent: false))
        if case .refused = connector.health { failUnsent(with: error) }
        settle()
    }

    private func failUnsent(with error: RedisError) {
        fail(queue.takeUnsent(), with: error.told(sent: false))
    }

    /// All are taken out before the first completion runs, since that one may cancel other requests.
    private func fail(_ requests: [Request], with error: RedisError) {
        let completions = requests.compactMap { retire($0) }
        for complete in completions { complete(.failure(error)) }
    }

    // MARK: Time

    /// Makes sure that ``timeIsUp()`` is called at `deadline`, or before. One timer serves all commands: it is moved
    /// when an earlier deadline comes, and may go off for one that is done.
    private func arm(at deadline: Instant) {
        if let timer {
            guard deadline < timer.deadline else { return }
            reactor.cancel(timer.id)
        }
        timer = (reactor.schedule(at: deadline) { self.timeIsUp() }, deadline)
    }

    private func timeIsUp() {
        timer = nil
        // After this process stood still, what has arrived meanwhile are answers, however late they are read.
        if connector.mustReadFirst() { return arm(at: reactor.now) }
        let now = reactor.now
        var expired: [(id: RequestID, complete: Request.Completion, error: RedisError)] = []
        for request in queue.expired(at: now) {
            if let complete = queue.retire(request) {
                expired.append((request.id, complete, connector.timeOutError(of: request)))
            }
        }
        // Before the completions run: a request that is repeated at once must not use the connection that is given up.
        if let stalled = stallInstant(givenUp: expired.map(\.id)), stalled <= now {
            let sentence = "\(connector.label) left a command unanswered for too long; the connection was replaced."
            connector.replace(because: RedisError(.connectionLost, sentence))
        }
        for (_, complete, error) in expired { complete(.failure(error)) }
        if let next = queue.earliestDeadline { arm(at: next) }
        settle()
    }

    private func stallInstant(givenUp: [RequestID] = []) -> Instant? {
        queue.stallInstant(configuration, latency: connector.latency, givenUp: givenUp)
    }

    /// After anything that may have changed what there is to wait for.
    private func settle() {
        // If no request is left, the timer still fires once, for nothing. Moving it for each command of a single caller
        // would cost more, and would wake a thread that sleeps until then.
        if queue.hasAbandoned, let stalled = stallInstant() { arm(at: stalled) }
        if drainCompletion != nil && (queue.liveCount == 0 || isHopeless) { closeNow() }
    }

    // MARK: The end

    /// Gives up the present connection, if there is one; it is replaced if it is needed.
    package func replaceConnection(because reason: RedisError) {
        reactor.checkIsolated()
        connector.replace(because: reason)
    }

    /// The same for a server that has moved: an attempt to connect to the former one is given up, too.
    package func reconnect(because reason: RedisError) { connector.reconnect(because: reason) }

    /// Takes no more commands, waits for those under way until `deadline`, and closes.
    package func close(deadline: Instant, completion: @escaping () -> Void) {
        reactor.checkIsolated()
        if case .closed = connector.health {
            reactor.atEndOfTurn(completion)
            return
        }
        isClosing = true
        let earlier = drainCompletion
        drainCompletion = {
            earlier?()
            completion()
        }
        guard queue.liveCount > 0, !isHopeless else {
            reactor.atEndOfTurn { self.closeNow() }
            return
        }
        if drainTimer == nil { drainTimer = reactor.schedule(at: deadline) { self.closeNow() } }
    }

    /// Whether all requests wait for a server that could not be reached, or did not want us: then closing does not wait
    /// for them.
    private var isHopeless: Bool {
        guard case .backingOff(_, let error) = connector.health, queue.oldestSent == nil else { return false }
        // One that was there a moment ago, and lost its connection, may be back in time.
        return [.connectFailed, .connectTimedOut, .resolutionFailed, .refused].contains(error.code)
            || error.isLoginOutage
    }

    /// Closes. Whatever waits is completed with `closed`.
    package func closeNow() {
        reactor.checkIsolated()
        isClosing = true
        connector.close(by: self)
        for timer in [drainTimer, timer?.id].compactMap(\.self) { reactor.cancel(timer) }
        drainTimer = nil
        timer = nil
        let drained = drainCompletion
        drainCompletion = nil
        (isWanted, onHealthChange) = ({ false }, nil)
        fail(queue.takeSent(), with: closedError(sent: true))
        fail(queue.takeUnsent(), with: closedError(sent: false))
        settle()
        drained?()
    }

    private func closedError(sent: Bool) -> RedisError {
        RedisError(.closed, "The connection to \(connector.label) is closed.", mayHaveBeenExecuted: sent)
    }
}

extension RedisConnection: ConnectorOwner {
    var wantsConnection: Bool { !isClosing && isWanted() || queue.hasUnsent }

    var longestBackOff: Duration? { isUrgent() ? .milliseconds(100) : nil }

    func connectorIsReady() {
        roundTrip = RoundTrip(handshake: connector.latency)
        sendWaiting()
    }

    func connectorDidReceive(_ value: RedisValue) { receive(value) }

    func connectorDidLose(_ error: RedisError) { lose(error) }

    func connectorDidFail(_ error: RedisError) {
        if case .refused = connector.health { failUnsent(with: error) }
        settle()
    }

    func connectorHealthDidChange(_ health: RedisHealth) { onHealthChange?(health) }
}
