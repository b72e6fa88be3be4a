import Hiredis
import Reactor
import RedisLocks

/// The lock engine's connection to an ``InMemoryServer``. It simulates delays, faults and deadlines on the manual
/// clock.
///
/// Like every node, it is used only on the reactor.
final class InMemoryNode: MasterNode {
    private struct Pending {
        let completion: (NodeResponse, ClockReading?) -> Void
        let submitted: Instant
        /// The server's clock when it executed the request: part of the reply.
        var serverTime: WallTime?
        var timer: TimerID?
    }

    private struct Message {
        let id: UInt64
        let request: NodeRequest
        var deadline: Instant
    }

    private let server: InMemoryServer
    private var time: ManualTime { server.time }
    private var pending: [UInt64: Pending] = [:]
    private var lastRequest: UInt64 = 0
    /// The requests that are waiting for a connection.
    private var unsent: [UInt64: Message] = [:]
    /// The requests that a paused server has not read yet. Their senders may have given up on them.
    private var unread: ArraySlice<Message> = []
    /// When the latest reply arrives. Later replies on this connection must not overtake it.
    private var lastReply: Instant
    private var isClosing = false
    private var onClosed: (() -> Void)?
    private var closeTimer: TimerID?

    var onEvent: ((NodeEvent) -> Void)?
    var label: String { server.label }
    var isDurable: Bool { server.isDurable }
    let isCluster: Bool? = false
    var onChange: ((NodeChange) -> Void)?
    private var isTracking = false
    private var isAskedToWatch = false
    private var watchTimer: TimerID?

    private static let watchDelay: Duration = .milliseconds(1)

    /// The channel on which the server announces that this node's tickets are admitted.
    let channel: String

    init(server: InMemoryServer, channel: String) {
        self.channel = channel
        self.server = server
        lastReply = server.time.now
    }

    // MARK: Changes

    func isWatching(_ name: LockName) -> Bool { isTracking }

    func setWatched(_ isWatched: Bool) {
        guard isWatched, !isAskedToWatch else { return }
        isAskedToWatch = true
        updateWatch()
    }

    /// Starts or ends the watch. A real watch opens a second connection, which takes a moment, and it ends when either
    /// connection breaks.
    func updateWatch(after delay: Duration = watchDelay) {
        guard isAskedToWatch, server.tellsOfChanges, !isClosing else { return endWatch() }
        guard !isTracking, watchTimer == nil else { return }
        watchTimer = time.schedule(at: time.now + delay) { [self] in
            watchTimer = nil
            isTracking = true
            onChange?(.began)
        }
    }

    private func endWatch() {
        if let watchTimer { time.cancel(watchTimer) }
        watchTimer = nil
        guard isTracking else { return }
        isTracking = false
        server.forgetReads(of: self)
        tellSoon { $0.onChange?(.ended) }
    }

    func tell(_ keys: [[UInt8]]) {
        if isTracking { onChange?(.changed(keys)) }
    }

    /// Defers a callback, so that it does not run inside the engine's own call.
    private func tellSoon(_ tell: @escaping (InMemoryNode) -> Void) {
        _ = time.schedule(at: time.now) { [self] in tell(self) }
    }

    // MARK: Requests

    func send(_ request: NodeRequest, isAsking: Bool, deadline: Instant, completion: @escaping Completion) {
        lastRequest += 1
        pending[lastRequest] = Pending(completion: completion, submitted: time.now)
        if isClosing { return fail(lastRequest, .notApplied, .unreachable("closed")) }
        guard deadline > time.now else { return fail(lastRequest, .notApplied, .timedOut) }
        server.noteArrival(of: request)
        transmit(Message(id: lastRequest, request: request, deadline: deadline))
    }

    private func transmit(_ message: Message) {
        if server.takeOutage(for: message.request) {
            unsent[message.id] = message
            return answer(message.id, Self.noConnection, at: message.deadline)
        }
        // Requests that have been waiting for the connection go first.
        if !unsent.isEmpty, !server.hasOutage { reconnect() }
        var message = message
        if case .release(_, let owner, _) = message.request {
            // Like a real node, do not wait a whole TTL for the reply to a release that has been sent.
            message.deadline = min(message.deadline, time.now + Self.configuration.stallBound)
            // An outage may affect only some kinds of request. Drop this owner's unsent requests, so that they cannot
            // arrive after the release.
            unsent = unsent.filter { $0.value.request.owner != owner }
        }
        guard !server.isPaused, unread.isEmpty else {
            unread.append(message)
            return answer(message.id, Self.timeout, at: message.deadline)
        }
        perform(message)
    }

    /// Sends the requests that have been waiting for a connection, unless their deadlines have passed.
    func reconnect() {
        let messages = unsent.values.filter { $0.deadline > time.now }.sorted { $0.id < $1.id }
        unsent = [:]
        for message in messages { transmit(message) }
    }

    private func perform(_ message: Message) {
        switch server.takeFault(for: message.request) {
        case nil:
            execute(message)
        case .hang:
            answer(message.id, Self.timeout, at: message.deadline)
        case .refuse(let line):
            let error = RedisServerError(line)
            // A real client sends the script again, with its source.
            if error.code == "NOSCRIPT" { return execute(message) }
            reply(to: message, .failure(NodeFailure(error)), at: time.now)
        case .unreachable, .loseReply:
            breakConnection()
        case .applyThenLoseReply:
            _ = server.execute(message.request, for: self)
            breakConnection()
        case .delayReply(let delay):
            execute(message, delay: delay)
        }
    }

    private func execute(_ message: Message, delay: Duration = .zero) {
        if message.request.tellsTime { pending[message.id]?.serverTime = server.wallTime }
        var response = server.execute(message.request, for: self)
        // Drop the reply's `quiet` period. It only saves requests, and tests would have to advance the clock past it.
        if case .reply(.held(let remaining, _, let holder)) = response {
            response = .reply(.held(remaining: remaining, by: holder))
        }
        reply(to: message, response, at: time.now + delay)
    }

    /// Executes the requests that queued up while the server was paused, unless the connection breaks first. Requests
    /// that have timed out get no second response.
    func drain() {
        while let message = unread.popFirst() { perform(message) }
    }

    /// Fails all requests that were sent, and discards those that the server has not read yet.
    func breakConnection() {
        unread = []
        lastReply = time.now
        if !isClosing {
            tellSoon {
                $0.onEvent?(.disconnected(Self.brokenConnection))
                $0.onEvent?(.connected)
                $0.onChange?(.channelChanged)
            }
            endWatch()
            // Back off like a real node. Otherwise, a server that breaks every connection would cause an endless loop.
            updateWatch(after: Self.configuration.backOffBase)
        }
        for id in pending.keys.sorted() where unsent[id] == nil {
            fail(id, .ambiguous, .unreachable(Self.brokenConnection))
        }
    }

    func close(deadline: Instant, completion: @escaping () -> Void) {
        isClosing = true
        onClosed = completion
        onEvent = nil
        onChange = nil
        endWatch()
        // Like a real node, do not wait for an unreachable server.
        let mustWait = pending.keys.contains { unsent[$0] == nil }
        // Always use a timer, so that this method returns before `completion` runs.
        closeTimer = time.schedule(at: mustWait ? deadline : time.now) { [self] in
            for id in pending.keys.sorted() { complete(id, unsent[id] == nil ? Self.timeout : Self.noConnection) }
            closeIfDone()
        }
    }

    // MARK: Answers

    private static let configuration = RedisConfiguration()
    private static let timeout = NodeResponse.failure(NodeFailure(.ambiguous, .timedOut))
    private static let noConnection = NodeResponse.failure(NodeFailure(.notApplied, .unreachable("no connection")))
    private static let brokenConnection = "the connection broke"

    private func reply(to message: Message, _ response: NodeResponse, at instant: Instant) {
        let arrival = max(instant, lastReply)
        guard arrival < message.deadline else {
            // Later requests wait behind this one until the client gives up on the connection.
            let silence = Self.configuration.longestSilence(toRequestWith: message.deadline - time.now)
            lastReply = max(lastReply, min(arrival, max(message.deadline, time.now + silence)))
            return answer(message.id, Self.timeout, at: message.deadline)
        }
        lastReply = arrival
        answer(message.id, response, at: arrival)
    }

    private func fail(_ id: UInt64, _ effect: NodeFailure.Effect, _ outcome: NodeOutcome) {
        answer(id, .failure(NodeFailure(effect, outcome)), at: time.now)
    }

    private func answer(_ id: UInt64, _ response: NodeResponse, at instant: Instant) {
        if let timer = pending[id]?.timer { time.cancel(timer) }
        pending[id]?.timer = time.schedule(at: instant) { [self] in complete(id, response) }
    }

    private func complete(_ id: UInt64, _ response: NodeResponse) {
        guard let request = pending.removeValue(forKey: id) else { return }
        unsent[id] = nil
        if let timer = request.timer { time.cancel(timer) }
        var reading: ClockReading?
        if case .reply = response, let serverTime = request.serverTime {
            reading = ClockReading(server: serverTime.microseconds, sent: request.submitted, received: time.now)
        }
        request.completion(response, reading)
        closeIfDone()
    }

    private func closeIfDone() {
        guard isClosing, pending.isEmpty, let onClosed else { return }
        self.onClosed = nil
        if let closeTimer { time.cancel(closeTimer) }
        server.disconnect(self)
        onClosed()
    }
}
