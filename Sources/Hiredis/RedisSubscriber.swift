import Reactor

/// An event that a subscription's handler receives.
package enum RedisSubscriptionEvent: Sendable, Equatable {
    /// From now on messages arrive. Comes again after each reconnect: what was published in between is lost.
    case subscribed
    /// A payload: a string, or, on `__redis__:invalidate`, an array of keys or null.
    case message(RedisValue)
    /// No messages arrive until `subscribed` comes again. After a permanent error, it will not come by itself.
    case interrupted(RedisError)
}

/// Names one subscription of one subscriber.
package struct SubscriptionID: Hashable, Sendable {
    let rawValue: UInt64
}

/// Pub/sub, on a connection of its own that is kept up while there are subscriptions.
///
/// - Belongs to the Reactor, as ``RedisConnection`` does, and must be closed by whoever made it.
/// - RESP2 has no `PING` for a subscribed connection, so a silent connection is
///   probed by subscribing again to a channel it has: the server confirms that each time.
package final class RedisSubscriber {
    private final class Subscription {
        let id: SubscriptionID
        private let handler: (RedisSubscriptionEvent) -> Void
        var isOver = false

        init(_ id: SubscriptionID, _ handler: @escaping (RedisSubscriptionEvent) -> Void) {
            self.id = id
            self.handler = handler
        }

        func tell(_ event: RedisSubscriptionEvent) {
            if !isOver { handler(event) }
        }
    }

    private final class Channel {
        let name: [UInt8]
        var subscriptions: [Subscription] = []
        var isConfirmed = false

        init(name: [UInt8]) { self.name = name }

        /// A handler may end another subscription, which then does not get the event.
        func tellAll(_ event: RedisSubscriptionEvent) {
            for subscription in subscriptions { subscription.tell(event) }
        }
    }

    /// The label of the messages of client tracking, whichever channel the connection is subscribed to.
    package static let invalidationChannel: String = "__redis__:invalidate"

    private let configuration: RedisConfiguration
    private var probes: ProbeSchedule
    private let reactor: Reactor
    private let connector: Connector

    /// There are usually few channels, so a linear search is faster than hashing the name of each message.
    private var channels: [Channel] = []
    private var lastID: UInt64 = 0
    private var timer: (id: TimerID, deadline: Instant)?
    private var hasReceived = false
    private var isProbing = false
    private var isClosed = false

    /// Called whenever ``health`` changes.
    package var onHealthChange: ((RedisHealth) -> Void)?
    /// Called when a probe got no answer, before the connection is replaced.
    package var onSilence: ((RedisError) -> Void)?

    /// - Parameters:
    ///   - preamble: as for ``RedisConnection``. The target of a `CLIENT TRACKING` redirect can ask for its id here.
    ///   - probeInterval: a connection that was silent for this long is probed, and replaced if it stays silent for as
    ///     long again. It costs one wake-up per interval.
    /// - Throws: ``RedisError`` `insecureCredentials`, `invalidURL`.
    package init(
        url: RedisURL,
        configuration: RedisConfiguration = RedisConfiguration(),
        reactor: Reactor,
        preamble: RedisPreamble = .none,
        probeInterval: Duration = .seconds(10)
    ) throws(RedisError) {
        try configuration.validate()
        try url.checkCredentials(for: configuration)
        guard probeInterval > .zero else {
            throw RedisError(.invalidURL, "probeInterval is \(probeInterval); it must be longer than zero.")
        }
        self.configuration = configuration
        self.reactor = reactor
        probes = ProbeSchedule(usual: probeInterval)
        connector = Connector(
            url: url, configuration: configuration, preamble: preamble, reactor: reactor,
            lookup: configuration.lookup)
    }

    package var health: RedisHealth { connector.health }

    // MARK: Subscriptions

    /// Subscribes to a channel; `handler` is called on the Reactor, never before this has returned.
    package func subscribe(
        to channel: String, handler: @escaping (RedisSubscriptionEvent) -> Void
    ) -> SubscriptionID {
        reactor.checkIsolated()
        lastID += 1
        let id = SubscriptionID(rawValue: lastID)
        let name = Array(channel.utf8)
        guard !isClosed, !name.isEmpty else {
            let error = RedisError(
                isClosed ? .closed : .unsupportedCommand,
                isClosed ? "The subscriber is closed." : "A channel needs a name.", isPermanent: true)
            reactor.atEndOfIteration { handler(.interrupted(error)) }
            return id
        }
        let known = find(name)
        let channel = known ?? Channel(name: name)
        let subscription = Subscription(id, handler)
        channel.subscriptions.append(subscription)
        if known == nil {
            channels.append(channel)
            if connector.isReady { sendSubscribe(name) }
        } else if channel.isConfirmed {
            reactor.atEndOfIteration { subscription.tell(.subscribed) }
        }
        if let refusal = connector.demand(by: self) {
            reactor.atEndOfIteration { subscription.tell(.interrupted(refusal)) }
        }
        scheduleProbe()
        return id
    }

    /// Ends a subscription; its handler is not called again. The last one to end takes the connection down.
    package func unsubscribe(_ id: SubscriptionID) {
        reactor.checkIsolated()
        for channel in channels {
            guard let index = channel.subscriptions.firstIndex(where: { $0.id == id }) else { continue }
            channel.subscriptions.remove(at: index).isOver = true
            if channel.subscriptions.isEmpty { leave(channel) }
            return
        }
    }

    private func leave(_ channel: Channel) {
        channels.removeAll { $0 === channel }
        if channels.isEmpty {
            cancelTimer()
            connector.release()
        } else {
            var command = RedisCommand(verb: "UNSUBSCRIBE")
            command.append(bytes: channel.name)
            _ = connector.send(command)
        }
    }

    /// See ``RedisConnection/reconnect(because:)``.
    package func reconnect(because reason: RedisError) { connector.reconnect(because: reason) }

    /// Closes; each subscription hears `interrupted` with `closed`.
    package func closeNow() {
        reactor.checkIsolated()
        guard !isClosed else { return }
        isClosed = true
        connector.close(by: self)
        cancelTimer()
        let closing = channels
        channels = []
        for subscription in closing.flatMap(\.subscriptions) {
            subscription.tell(.interrupted(RedisError(.closed, "The subscriber is closed.", isPermanent: true)))
            subscription.isOver = true
        }
    }

    // MARK: Messages

    private func sendSubscribe(_ name: [UInt8]) {
        var command = RedisCommand(verb: "SUBSCRIBE")
        command.append(bytes: name)
        _ = connector.send(command)
    }

    private func find(_ name: [UInt8]) -> Channel? { channels.first { $0.name == name } }

    private func receive(_ value: RedisValue) {
        hasReceived = true
        guard case .array(let parts) = value, parts.count == 3, case .bulk(let kind) = parts[0],
            case .bulk(let name) = parts[1], !name.isEmpty
        else { return connector.replace(afterUnasked: value) }
        if kind.isWord("message") { return receive(parts[2], on: name, in: value) }
        guard case .integer = parts[2] else { return connector.replace(afterUnasked: value) }
        if kind.isWord("subscribe") {
            connector.confirmHealthy()
            guard let channel = find(name), !channel.isConfirmed else { return }
            channel.isConfirmed = true
            channel.tellAll(.subscribed)
        } else if !kind.isWord("unsubscribe") {
            connector.replace(afterUnasked: value)
        }
    }

    private func receive(_ payload: RedisValue, on name: [UInt8], in value: RedisValue) {
        switch payload {
        case .bulk, .array, .null: recipient(ofMessageOn: name)?.tellAll(.message(payload))
        default: connector.replace(afterUnasked: value)
        }
    }

    private func recipient(ofMessageOn name: [UInt8]) -> Channel? {
        if let channel = find(name) { return channel }
        return name.elementsEqual(Self.invalidationChannel.utf8) ? channels.first : nil
    }

    private func interrupt(_ error: RedisError, onlyConfirmed: Bool) {
        for channel in channels where channel.isConfirmed || !onlyConfirmed {
            channel.isConfirmed = false
            channel.tellAll(.interrupted(error))
        }
    }

    // MARK: Liveness

    /// Probes more often until `end`, if the network allows: silence then shows within three times `interval`.
    package func probe(every interval: Duration, until end: Instant) {
        let shortest = configuration.longestSilence(toRequestWith: .zero, latency: connector.latency)
        probes.need(max(interval, shortest), until: end, at: reactor.now)
        scheduleProbe()
    }

    private func scheduleProbe() {
        let now = reactor.now
        let deadline = now + probes.interval(at: now)
        guard !channels.isEmpty, timer.map({ deadline < $0.deadline }) ?? true else { return }
        cancelTimer()
        timer = (reactor.schedule(at: deadline) { [weak self] in self?.probe() }, deadline)
    }

    private func probe() {
        timer = nil
        defer { scheduleProbe() }
        guard connector.isReady else {
            // The connector is backing off or was refused. After a whole probe interval, it may try again.
            _ = connector.demand(by: self)
            return
        }
        // If this process was stalled, the reply may have arrived without being read yet.
        if hasReceived || connector.mustReadFirst() {
            hasReceived = false
            isProbing = false
        } else if isProbing {
            isProbing = false
            let error = RedisError(.connectionLost, "\(connector.label) was silent after a probe.")
            onSilence?(error)
            connector.replace(because: error)
        } else if let channel = channels.first {
            isProbing = true
            sendSubscribe(channel.name)
        }
    }

    private func cancelTimer() {
        if let timer { reactor.cancel(timer.id) }
        timer = nil
    }
}

extension [UInt8] {
    /// Compares the bytes without creating a string.
    fileprivate func isWord(_ word: StaticString) -> Bool {
        word.withUTF8Buffer { $0.elementsEqual(self) }
    }
}

extension RedisSubscriber: ConnectorOwner {
    var wantsConnection: Bool { !channels.isEmpty }

    func connectorIsReady() {
        hasReceived = true
        isProbing = false
        for channel in channels { sendSubscribe(channel.name) }
    }

    func connectorDidReceive(_ value: RedisValue) { receive(value) }

    func connectorDidLose(_ error: RedisError) { interrupt(error, onlyConfirmed: !error.isPermanent) }

    func connectorDidFail(_ error: RedisError) { if error.isPermanent { interrupt(error, onlyConfirmed: false) } }

    func connectorHealthDidChange(_ health: RedisHealth) { onHealthChange?(health) }
}
