import DequeModule
import Hiredis
import Reactor

/// Makes a server announce changes. That takes `CLIENT TRACKING` on the node's own connection, redirected to a second
/// one, which is subscribed to the channel on which Redis announces changes of keys that a client has read.
///
/// Opt-in: only what follows `CLIENT CACHING YES` is registered, so locks that are free cost no announcements.
/// ``TrackingStateMachine`` decides; this class owns the subscriber and the timers. Belongs to the Reactor.
final class ClientTracking {
    private let reactor: Reactor
    private let keyspace: Keyspace
    private let commands: RedisConnection
    private let timeout: Duration
    private let subscriber: RedisSubscriber
    private let subscriberID: ClientID
    private var machine = TrackingStateMachine()
    private var pendingActions = Deque<TrackingStateMachine.Action>()
    private var subscription: SubscriptionID?
    private var timers: [TrackingStateMachine.Timer: TimerID] = [:]
    /// The key that the latest set-up has changed as a test.
    private var probeKey: [UInt8]?

    var onChange: ((NodeChange) -> Void)?
    var onEvent: ((NodeEvent) -> Void)?

    /// How often a server that refused is asked again, and how long a subscription may be silent before a probe.
    private static let retryInterval: Duration = .seconds(10)
    private static let linger: Duration = .seconds(60)

    /// - Parameter commands: the node's own connection.
    init(
        _ url: RedisURL, configuration: RedisConfiguration, keyspace: Keyspace, commands: RedisConnection,
        timeout: Duration, reactor: Reactor
    ) throws(RedisError) {
        self.reactor = reactor
        self.keyspace = keyspace
        self.commands = commands
        self.timeout = timeout
        subscriberID = ClientID()
        subscriber = try RedisSubscriber(
            url: url, configuration: configuration, reactor: reactor, preamble: subscriberID.preamble(for: url),
            probeInterval: Self.retryInterval)
        commands.onTrackingRefused = { [weak self] refusal in self?.handle(.trackingRevoked(refusal.message)) }
        // If the subscriber has gone silent, the command connection probably has, too. While it has pending requests,
        // their deadlines detect that.
        subscriber.onSilence = { [weak commands] error in
            if commands?.pendingCount == 0 { commands?.replaceConnection(because: error) }
        }
        subscriber.onHealthChange = { [weak self] health in
            switch health {
            case .backingOff(_, let error): self?.handle(.subscriberBackedOff(error.message))
            case .refused(let error): self?.handle(.subscriberRefused(error.message))
            case .idle, .connecting, .ready, .closed: break
            }
        }
    }

    /// Whether the server announces changes to keys that are read with `isTracked`.
    var isWatching: Bool { machine.state == .active }

    func setWanted(_ isWanted: Bool) { handle(isWanted ? .wanted : .unwanted) }

    /// Called when the node's own connection is ready. A new connection tracks nothing yet.
    func commandsAreReady() { handle(.connected) }

    func commandsAreGone() { handle(.disconnected) }

    /// Detects a silent connection within three eighths of `wait`, which leaves time to reconnect and try again.
    func checkSilence(within wait: Duration, until end: Instant) { subscriber.probe(every: wait / 8, until: end) }

    /// Reconnects the subscriber after the master has changed.
    func reconnect(because reason: RedisError) { subscriber.reconnect(because: reason) }

    func closeNow() {
        onChange = nil
        onEvent = nil
        commands.onTrackingRefused = nil
        handle(.close)
        subscriber.closeNow()
    }

    // MARK: Events and actions

    /// An action may cause another event. The queue keeps the actions in the order in which they were decided.
    private func handle(_ event: TrackingStateMachine.Event) {
        pendingActions.append(contentsOf: machine.handle(event))
        while let action = pendingActions.popFirst() { perform(action) }
    }

    private func perform(_ action: TrackingStateMachine.Action) {
        switch action {
        case .subscribe:
            subscription = subscriber.subscribe(to: keyspace.invalidationChannel) { [weak self] event in
                self?.receive(event)
            }
        case .unsubscribe: if let id = subscription.take() { subscriber.unsubscribe(id) }
        case .enable(let attempt): enable(attempt)
        case .startTimer(let timer): start(timer)
        case .cancelTimer(let timer): if let id = timers.removeValue(forKey: timer) { reactor.cancel(id) }
        case .notify(let change): onChange?(change)
        case .report(let event): onEvent?(event)
        }
    }

    private func receive(_ event: RedisSubscriptionEvent) {
        switch event {
        case .subscribed: handle(.subscribed)
        case .interrupted: handle(.subscriptionInterrupted)
        case .message(.array(let values)):
            let keys = values.compactMap { if case .bulk(let key) = $0 { key } else { nil } }
            if let probeKey, keys.contains(probeKey) { handle(.probeInvalidated) } else { onChange?(.changed(keys)) }
        case .message(.null): onChange?(.emptied)
        case .message: break
        }
    }

    private func enable(_ attempt: UInt64) {
        let id = subscriberID.value
        // The key is named like those of fencing tokens, so that the Redis user may write it. It is deleted at once.
        let probe = keyspace.trackingProbeKey(id)
        probeKey = Array(probe.utf8)
        // Without NOLOOP: when Redis drops a name from a full table during one of our commands, it takes that for our
        // own change, and would not announce it. A proxy may allow all of it and swallow the announcements, so we read
        // and change a key of our own as a test.
        let setUp = [
            RedisCommand("CLIENT", "TRACKING", "ON", "REDIRECT", String(id), "OPTIN"),
            .registerNext,
            RedisCommand("GET", probe),
            RedisCommand("SET", probe, "", "PX", "1000"),
            RedisCommand("DEL", probe),
        ]
        commands.submit(setUp, deadline: reactor.now + timeout) { [weak self] replies in
            self?.handle(.enableAnswered(attempt: attempt, Self.result(of: replies)))
        }
    }

    /// - Parameter replies: the replies to the two commands that turn tracking on, then those to the probe.
    private static func result(of replies: [Result<RedisValue, RedisError>]) -> TrackingStateMachine.EnableResult {
        var result = TrackingStateMachine.EnableResult.accepted
        for (index, reply) in replies.enumerated() {
            switch reply {
            case .success(.error) where index >= 2: result = .acceptedWithoutProbe
            case .success(.error(let error)): return .refused(error.message)
            case .success: break
            case .failure(let error): return .refused(error.message)
            }
        }
        return result
    }

    private func start(_ timer: TrackingStateMachine.Timer) {
        let delay =
            switch timer {
            case .linger: Self.linger
            case .verification: timeout
            case .retry: Self.retryInterval
            }
        timers[timer] = reactor.schedule(at: reactor.now + delay) { [weak self] in
            self?.timers[timer] = nil
            self?.handle(.timerFired(timer))
        }
    }
}

/// A connection's `CLIENT ID`. The handshake, which may run on any thread, sets it before the first subscription.
private final class ClientID: Sendable {
    private let id = OutlinedMutex<Int64>(0)

    var value: Int64 { id.withLock { $0 } }

    func preamble(for url: RedisURL) -> RedisPreamble {
        RedisPreamble(commands: [RedisCommand("CLIENT", "ID")]) { [self] replies in
            if let refusal = replies.lazy.compactMap(\.serverError).first {
                return RedisError.refusal(of: "CLIENT ID", by: "\(url)", refusal)
            }
            guard case .integer(let number)? = replies.first else {
                return RedisError(.refused, "\(url) does not number its connections.")
            }
            id.withLock { $0 = number }
            return nil
        }
    }
}
