import Reactor

/// The connections of a ``RedisRouter``. Each opens when it is first needed, and follows the master that Sentinels name.
///
/// Use it only on its Reactor.
final class RouterConnections {
    struct Route: Hashable {
        /// `nil` stands for the server that the URL leads to.
        var master: RedisURL.Endpoint?
        var reader: Int?
    }

    private(set) var isClosed: Bool = false
    /// Set when the servers are known to be a Cluster.
    var membership: ClusterMembership?

    private let reactor: Reactor
    private let url: RedisURL
    private let configuration: RedisConfiguration
    private let preamble: RedisPreamble
    private let sentinel: SentinelDiscovery?
    private var clients: [Route: (client: RedisClient, number: UInt64)] = [:]
    private var clientCount: UInt64 = 0
    private var subscriber: RedisSubscriber?

    init(url: RedisURL, configuration: RedisConfiguration, preamble: RedisPreamble, reactor: Reactor) {
        self.reactor = reactor
        self.url = url
        self.configuration = configuration
        self.preamble = preamble
        sentinel = SentinelDiscovery(url, configuration: configuration, reactor: reactor)
    }

    func client(for route: Route) throws(RedisError) -> RedisClient {
        guard !isClosed else { throw RedisError(.closed, "The client was closed.") }
        if let known = clients[route] { return known.client }
        let address: RedisURL = route.master.map(url.at) ?? url
        var configuration: RedisConfiguration = following(sentinel)
        if route.master != nil { configuration.membership = membership }
        let client = try RedisClient(url: address, configuration: configuration, preamble: preamble, reactor: reactor)
        clientCount += 1
        clients[route] = (client, clientCount)
        return client
    }

    /// Identifies the route's present connection. It is 0 if the route has none.
    func number(of route: Route) -> UInt64 {
        guard let (client, number) = clients[route] else { return 0 }
        return number << 32 + client.assumeIsolated { $0.generation }
    }

    /// Returns `nil` after closing.
    ///
    /// - Parameter masters: returns the masters of a Cluster, or `nil` if none are known.
    func subscriber(masters: @escaping () -> [RedisURL.Endpoint]?) -> RedisSubscriber? {
        guard !isClosed else { return nil }
        if let subscriber { return subscriber }
        let rotation = RotatingEndpoint { [seeds = url.seeds] in masters() ?? seeds }
        var configuration: RedisConfiguration = following(sentinel ?? rotation)
        configuration.membership = membership
        // The URL has been checked.
        subscriber = try? RedisSubscriber(
            url: url, configuration: configuration, reactor: reactor, preamble: .masterOnly)
        return subscriber
    }

    func unsubscribe(_ id: SubscriptionID) { subscriber?.unsubscribe(id) }

    /// Asks the Sentinels, if there are any, whether the master has changed.
    func askSentinels() { sentinel?.refresh() }

    func reconnect(because reason: RedisError) {
        for (client, _) in clients.values { client.assumeIsolated { $0.connection.reconnect(because: reason) } }
        subscriber?.reconnect(because: reason)
    }

    private func following(_ endpoints: (any EndpointProvider)?) -> RedisConfiguration {
        sentinel?.onSwitch = { [weak self] reason in self?.reconnect(because: reason) }
        var configuration: RedisConfiguration = configuration
        configuration.endpoints = endpoints
        return configuration
    }

    // MARK: Closing

    func closeClients(except masters: [RedisURL.Endpoint]) {
        let deadline: Instant = reactor.now + configuration.stallBound
        for (route, entry) in clients where route.master.map(masters.contains) != true {
            clients[route] = nil
            entry.client.assumeIsolated { $0.connection.close(deadline: deadline) {} }
        }
    }

    /// Refuses new connections, and ends all subscriptions.
    func beginClosing() {
        isClosed = true
        subscriber?.closeNow()
    }

    /// Ends the commands that block, and waits for the other commands until the deadline.
    nonisolated(nonsending) func finishClosing(by deadline: Instant) async {
        let open: [Route: (client: RedisClient, number: UInt64)] = clients
        for (route, entry) in open where route.reader != nil { await entry.client.close(timeout: .zero) }
        for (route, entry) in open where route.reader == nil {
            await entry.client.close(timeout: max(deadline - reactor.now, .zero))
        }
        sentinel?.closeNow()
    }
}
