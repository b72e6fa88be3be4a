import Hiredis
import Reactor
import Synchronization

/// Makes a server announce changes. That takes `CLIENT TRACKING` on the node's own connection, redirected to a second
/// one, which is subscribed to the channel on which Redis announces changes of keys that a client has read.
///
/// Opt-in: only what follows `CLIENT CACHING YES` is registered, so locks that are free cost no announcements. Belongs to the
/// Reactor.
final class NodeWatch {
    private let reactor: Reactor
    private let commands: RedisConnection
    private let subscriber: RedisSubscriber
    private let identifier: IdentifierCell
    private var subscription: SubscriptionID?
    private var isSubscribed = false
    /// Since the connection broke last.
    private var hasSubscribed = false
    private var isReady = false
    private var isWanted = false
    private var hasFailed = false
    private var isClosed = false
    private var timer: TimerID?
    /// No new try before this, after a refusal.
    private var retryAt: Instant
    /// Whether the last try was refused: after a failover, the subscribed connection may still lead to the former master.
    private var isSuspect = false
    /// Counts what makes an answer to `CLIENT TRACKING` obsolete.
    private var turn: UInt64 = 0
    /// Whether the server's answer to `CLIENT TRACKING` is missing yet.
    private var isSettingUp = false

    /// The turn in which the server announced our own test change, and the one that still waits for that.
    private var provenTurn: UInt64 = 0
    private var provingTurn: UInt64 = 0
    private var proofTimer: TimerID?

    /// Whether what is read with `isTracked` is told of.
    private(set) var isWatching = false

    var onChange: ((NodeChange) -> Void)?
    var onEvent: ((NodeEvent) -> Void)?

    private static let channel = "__redis__:invalidate"
    /// How often a server that refused is asked again, and how long a silent subscription is believed.
    private static let retryInterval: Duration = .seconds(10)
    /// How long the subscription is kept when nobody waits: the next one who does finds it there.
    private static let linger: Duration = .seconds(60)
    private static let setUpLimit: Duration = .seconds(2)
    /// How long a server may take to announce our own test change.
    private static let proofLimit: Duration = .seconds(2)

    /// - Parameter commands: the node's own connection.
    init(
        _ url: RedisURL, configuration: RedisConfiguration, commands: RedisConnection, reactor: Reactor
    ) throws(RedisError) {
        self.reactor = reactor
        self.commands = commands
        retryAt = reactor.now
        let identifier = IdentifierCell()
        self.identifier = identifier
        let preamble = RedisPreamble(commands: [RedisCommand("CLIENT", "ID")]) { replies in
            if let refusal = replies.lazy.compactMap(\.serverError).first {
                return RedisError.refusal(of: "CLIENT ID", by: "\(url)", refusal)
            }
            guard case .integer(let id)? = replies.first else {
                return RedisError(.refused, "\(url) does not number its connections.")
            }
            identifier.set(id)
            return nil
        }
        subscriber = try RedisSubscriber(
            url: url, configuration: configuration, reactor: reactor, preamble: preamble,
            probeInterval: Self.retryInterval)
        commands.onTrackingRefused = { [weak self] refusal in self?.trackingRefused(refusal.message) }
        // What has silenced one connection has likely silenced both. One with requests under way finds that out by their deadlines.
        subscriber.onSilence = { [weak commands] error in
            if commands?.pendingCount == 0 { commands?.replaceConnection(because: error) }
        }
        subscriber.onHealthChange = { [weak self] health in
            switch health {
            case .backingOff(_, let error): self?.broke(error.message)
            case .refused(let error): self?.fail(error.message)
            case .idle, .connecting, .ready, .closed: break
            }
        }
    }

    func setWanted(_ isWanted: Bool) {
        guard isWanted != self.isWanted, !isClosed else { return }
        self.isWanted = isWanted
        guard isWanted else { return setTimer(at: reactor.now + Self.linger) { $0.endIfUnwanted() } }
        cancelTimer()
        if subscription == nil { subscribe() } else { begin() }
    }

    /// Finds silence within three eighths of the wait, which leaves time to connect and to ask.
    func checkSilence(within wait: Duration, until end: Instant) { subscriber.probe(every: wait / 8, until: end) }

    private func subscribe() {
        isSuspect = false
        subscription = subscriber.subscribe(to: Self.channel) { [weak self] event in self?.heard(event) }
    }

    private func endSubscription() {
        if let subscription { subscriber.unsubscribe(subscription) }
        subscription = nil
        isSubscribed = false
    }

    private func endIfUnwanted() {
        guard !isWanted, subscription != nil else { return }
        endSubscription()
        end()
    }

    func closeNow() {
        isClosed = true
        onChange = nil
        onEvent = nil
        commands.onTrackingRefused = nil
        cancelTimer()
        cancelProofTimer()
        subscriber.closeNow()
    }

    // MARK: The two connections

    /// The node's own connection is there. A new one tracks nothing yet.
    func commandsAreReady() {
        isReady = true
        retryAt = reactor.now
        begin()
    }

    func commandsAreGone() {
        isReady = false
        end()
    }

    private func heard(_ event: RedisSubscriptionEvent) {
        switch event {
        case .subscribed:
            isSubscribed = true
            hasSubscribed = true
            retryAt = reactor.now
            begin()
        case .interrupted:
            isSubscribed = false
            end()
        case .message(.array(let values)):
            let keys = values.compactMap { if case .bulk(let key) = $0 { key } else { nil } }
            if provenTurn != turn, let id = identifier.value, keys.contains(Array(Self.probe(id).utf8)) {
                return proven()
            }
            onChange?(.changed(keys))
        case .message(.null): onChange?(.emptied)
        case .message: break
        }
    }

    private func begin() {
        guard isReady, isSubscribed, isWanted, !isWatching, !isClosed, let id = identifier.value else { return }
        // Waits may come and go faster than a set-up is answered and proven.
        guard !isSettingUp, proofTimer == nil else { return }
        cancelTimer()
        guard reactor.now >= retryAt else { return setTimer(at: retryAt) { $0.begin() } }
        if isSuspect {
            endSubscription()
            return subscribe()
        }
        turn += 1
        isSettingUp = true
        let turn = turn
        let probe = Self.probe(id)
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
        commands.submit(setUp, deadline: reactor.now + Self.setUpLimit) { [weak self] results in
            self?.begun(turn, results)
        }
    }

    /// Named like the keys of fencing tokens, which a user of the server may write. It is gone in the same breath.
    private static func probe(_ id: Int64) -> String { "{redis-locks:told:\(id)}:fence" }

    private func begun(_ turn: UInt64, _ results: [Result<RedisValue, RedisError>]) {
        guard turn == self.turn else { return }
        isSettingUp = false
        guard isReady, isSubscribed, !isClosed else { return }
        var isProbed = true
        for (index, result) in results.enumerated() {
            switch result {
            // A server that cannot write now, for want of memory or disk, is believed.
            case .success(.error) where index >= 2: isProbed = false
            case .success(.error(let error)): return refused(error.message)
            case .success: break
            case .failure(let error): return refused(error.message)
            }
        }
        guard isProbed, provenTurn != turn else { return start() }
        provingTurn = turn
        proofTimer = reactor.schedule(at: reactor.now + Self.proofLimit) { [weak self] in
            self?.proofTimer = nil
            self?.refused("It allows CLIENT TRACKING, but sends no notifications.")
        }
    }

    /// The change that we made was told.
    private func proven() {
        cancelProofTimer()
        provenTurn = turn
        if provingTurn == turn, !isWatching { start() }
    }

    private func start() {
        if isWanted { cancelTimer() }
        isWatching = true
        if hasFailed { onEvent?(.watchRecovered) }
        hasFailed = false
        onChange?(.began)
    }

    private func refused(_ reason: String) {
        fail(reason)
        retryAt = reactor.now + Self.retryInterval
        isSuspect = true
        if isWanted { setTimer(at: retryAt) { $0.begin() } }
    }

    /// A permission was taken back, or a proxy has changed the server behind our connection.
    private func trackingRefused(_ reason: String) {
        // On a new connection, where tracking is not on yet, it says nothing new.
        guard isWatching else { return }
        end()
        refused(reason)
    }

    private func end() {
        turn += 1
        isSettingUp = false
        cancelProofTimer()
        guard isWatching else { return }
        isWatching = false
        onChange?(.ended)
    }

    /// A broken connection is usually made again at once, so that is not reported; a failure to do so is.
    private func broke(_ reason: String) {
        guard hasSubscribed else { return fail(reason) }
        hasSubscribed = false
    }

    /// Told once, until it works again.
    private func fail(_ reason: String) {
        guard !hasFailed, !isClosed else { return }
        hasFailed = true
        onEvent?(.watchFailed(reason))
    }

    // MARK: Time

    private func setTimer(at instant: Instant, _ action: @escaping (NodeWatch) -> Void) {
        cancelTimer()
        timer = reactor.schedule(at: instant) { [weak self] in
            guard let self else { return }
            timer = nil
            action(self)
        }
    }

    private func cancelProofTimer() {
        if let proofTimer { reactor.cancel(proofTimer) }
        proofTimer = nil
    }

    private func cancelTimer() {
        if let timer { reactor.cancel(timer) }
        timer = nil
    }
}

/// What the server calls the subscribed connection. Written by its handshake's verdict, which may run anywhere.
private final class IdentifierCell: Sendable {
    private let cell = Mutex<Int64?>(nil)

    func set(_ id: Int64) { cell.withLock { $0 = id } }
    var value: Int64? { cell.withLock { $0 } }
}
