import Hiredis
import Reactor

/// The channel on which one server announces that it has admitted a ticket of this client.
///
/// It has a connection of its own, so that a user who may not subscribe to it keeps client tracking. Belongs to the Reactor.
final class WakeChannel {
    var onChange: ((NodeChange) -> Void)?
    var onEvent: ((NodeEvent) -> Void)?

    private static let retryInterval: Duration = .seconds(10)

    private let channel: String
    private let reactor: Reactor
    private let commands: RedisConnection
    private let timeout: Duration
    private let subscriber: RedisSubscriber
    private var isSubscribed = false
    private var isFailureReported = false
    private var retry: TimerID?
    private var isHeard = false {
        didSet { if isHeard != oldValue { onChange?(.channelChanged) } }
    }

    /// - Parameter commands: the node's own connection.
    init(
        _ url: RedisURL, configuration: RedisConfiguration, keyspace: Keyspace, commands: RedisConnection,
        timeout: Duration, reactor: Reactor
    ) throws(RedisError) {
        self.reactor = reactor
        self.commands = commands
        self.timeout = timeout
        channel = keyspace.wakeChannel(.random(in: 0 ... .max))
        subscriber = try RedisSubscriber(url: url, configuration: configuration, reactor: reactor)
        _ = subscriber.subscribe(to: channel) { [weak self] in self?.receive($0) }
    }

    /// Empty unless the server counts this client as a listener: otherwise it would take its tickets for dead.
    var name: String { isHeard ? channel : "" }

    /// The node's own connection is new, and may lead to another server than the subscriber's.
    func commandsAreReady() { probe() }

    func reconnect(because reason: RedisError) { subscriber.reconnect(because: reason) }

    func closeNow() {
        (onChange, onEvent, isSubscribed) = (nil, nil, false)
        if let timer = retry.take() { reactor.cancel(timer) }
        subscriber.closeNow()
    }

    private func receive(_ event: RedisSubscriptionEvent) {
        switch event {
        case .subscribed:
            isSubscribed = true
            probe()
        case .interrupted(let error):
            (isSubscribed, isHeard) = (false, false)
            if error.isPermanent { report(error.message) }
        case .message(.bulk(let owner)) where !owner.isEmpty: onChange?(.admitted(owner))
        case .message: break
        }
    }

    private func probe() {
        guard isSubscribed else { return }
        let publish = RedisCommand("PUBLISH", channel, "")
        commands.submit(publish, deadline: reactor.now + timeout) { [weak self] in self?.probed(try? $0.get()) }
    }

    private func probed(_ reply: RedisValue?) {
        guard isSubscribed else { return }
        if let timer = retry.take() { reactor.cancel(timer) }
        isHeard = reply?.integer ?? 0 > 0
        guard !isHeard else { return isFailureReported = false }
        let reason = reply?.serverError?.message ?? "PUBLISH does not reach this client's subscriber."
        if reply != nil { report(reason) }
        // A missing permission is tried again only on the next connection.
        guard reply?.serverError?.outcome != .misconfigured else { return }
        retry = reactor.schedule(at: reactor.now + Self.retryInterval) { [weak self] in
            self?.retry = nil
            self?.reconnect(because: RedisError(.connectionLost, reason))
        }
    }

    private func report(_ reason: String) {
        if !isFailureReported { onEvent?(.watchFailed(reason)) }
        isFailureReported = true
    }
}
