import Reactor
import Synchronization

/// Sends tasks' commands to the master that has their key: the server of a URL, the one that Sentinels name, or one of a Cluster.
///
/// Pinned to its Reactor. Must be closed by whoever made it.
package actor RedisRouter {
    package typealias Replies = [Result<RedisValue, RedisError>]

    private struct Route: Hashable {
        /// `nil` stands for the server that the URL leads to.
        var master: RedisURL.Endpoint?
        var reader: Int?
    }

    private final class Flag: Sendable {
        let value = Atomic(false)
    }

    private nonisolated let reactor: Reactor
    private let url: RedisURL
    private let configuration: RedisConfiguration
    private let preamble: RedisPreamble
    /// Set by a handshake.
    private let isCluster = Flag()
    private let sentinel: SentinelDiscovery?
    private var cluster: (discovery: ClusterDiscovery, querier: RedisQuerier)?
    private var clients: [Route: (client: RedisClient, number: UInt64)] = [:]
    private var clientCount: UInt64 = 0
    private var subscriber: RedisSubscriber?
    private var isClosed = false

    package nonisolated var unownedExecutor: UnownedSerialExecutor { reactor.asUnownedSerialExecutor() }

    /// - Throws: ``RedisError`` `insecureCredentials`, `invalidURL`.
    package init(
        url: RedisURL, configuration: RedisConfiguration, preamble: RedisPreamble, reactor: Reactor
    ) throws(RedisError) {
        try configuration.validate()
        try url.checkSeeds(for: configuration)
        self.reactor = reactor
        self.url = url
        self.configuration = configuration
        sentinel = SentinelDiscovery(url, configuration: configuration, reactor: reactor)
        self.preamble = RedisPreamble(commands: preamble.commands + [RedisCommand("INFO", "cluster")]) { [isCluster] in
            if ServerInfo($0)["cluster_enabled"] == "1" { isCluster.value.store(true, ordering: .relaxed) }
            return preamble.verify($0.dropLast())
        }
    }

    // MARK: Commands

    /// Sends commands in a row, and follows a Cluster's redirections. All their keys must have the hash tag of `key`.
    ///
    /// - Parameter reader: commands that block have a connection for each reader.
    package func pipeline(_ commands: [RedisCommand], key: String, reader: Int? = nil, timeout: Duration) async
        -> Replies
    {
        let (slot, deadline) = (HashSlot.of(Array(key.utf8)), reactor.now + timeout)
        if url.topology == .cluster, discovery?.map?.master(of: slot) == nil {
            let failure = await refresh()
            guard discovery?.map?.master(of: slot) != nil else {
                let reason = (discovery?.map ?? SlotMap()).whyUnserved(slot)
                let error = failure ?? RedisError(.connectFailed, "A command cannot be sent: \(reason)")
                return commands.map { _ in .failure(error) }
            }
        }
        var route = Route(master: discovery?.map?.master(of: slot), reader: reader)
        var results = await send(commands, by: route, until: deadline)
        for _ in 0..<Redirection.limit {
            let redirected = results.indices.filter { Self.target(in: results[$0]) != nil }
            guard let discovery, let first = redirected.first, let (target, isAsked) = Self.target(in: results[first])
            else { break }
            if discovery.map == nil { _ = await refresh() }
            guard discovery.map != nil else { break }
            let master = target.relative(to: route.master ?? url.endpoint)
            if !isAsked { discovery.moved(slot, to: master) }
            route.master = master
            let again = redirected.flatMap { isAsked ? [.asking, commands[$0]] : [commands[$0]] }
            let replies = await send(again, by: route, until: deadline)
            for (place, index) in redirected.enumerated() { results[index] = replies[isAsked ? place * 2 + 1 : place] }
        }
        return results
    }

    private static func target(in result: Result<RedisValue, RedisError>) -> (RedisURL.Endpoint, isAsked: Bool)? {
        switch (try? result.get())?.serverError.flatMap(Redirection.init) {
        case .moved(_, let target): (target, false)
        case .ask(_, let target): (target, true)
        case .tryAgain, .clusterDown, .unknownEndpoint, nil: nil
        }
    }

    private func send(_ commands: [RedisCommand], by route: Route, until deadline: Instant) async -> Replies {
        let results: Replies
        do throws(RedisError) {
            results = await (try client(for: route)).pipeline(commands, timeout: deadline - reactor.now)
        } catch {
            return commands.map { _ in .failure(error) }
        }
        for result in results {
            switch result {
            case .failure(let error) where error.code != .cancelled: suspect(route.master)
            case .success(.error(let error)) where error.code == "CLUSTERDOWN": suspect(route.master)
            case .success(.error(let error)) where error.isOfReplica:
                // On a demoted master, reads and subscriptions do not fail, but they no longer get any data.
                reconnect(because: RedisError(.connectionLost, "The server is a replica: \(error.message)"))
                return results
            case .success, .failure: break
            }
        }
        return results
    }

    /// Changes whenever commands for that key go by another connection than before.
    package func connectionNumber(for key: String) -> UInt64 {
        let master = discovery?.map?.master(of: HashSlot.of(Array(key.utf8)))
        guard let (client, number) = clients[Route(master: master)] else { return 0 }
        return number << 32 + client.assumeIsolated { $0.generation }
    }

    // MARK: Connections

    private func client(for route: Route) throws(RedisError) -> RedisClient {
        guard !isClosed else { throw RedisError(.closed, "The client was closed.") }
        if let known = clients[route] { return known.client }
        let client = try RedisClient(
            url: route.master.map(url.at) ?? url, configuration: following(sentinel), preamble: preamble,
            reactor: reactor)
        clientCount += 1
        clients[route] = (client, clientCount)
        return client
    }

    private func following(_ endpoints: (any EndpointProvider)?) -> RedisConfiguration {
        sentinel?.onSwitch = { [weak self] reason in self?.assumeIsolated { $0.reconnect(because: reason) } }
        var configuration = configuration
        configuration.endpoints = endpoints
        return configuration
    }

    private func reconnect(because reason: RedisError) {
        for (client, _) in clients.values { client.assumeIsolated { $0.connection.reconnect(because: reason) } }
        subscriber?.reconnect(because: reason)
    }

    private func suspect(_ master: RedisURL.Endpoint?) {
        sentinel?.refresh()
        discovery?.refresh(suspecting: master)
    }

    // MARK: A Cluster

    /// `nil` unless the URL or a handshake has said that this is a Cluster.
    private var discovery: ClusterDiscovery? {
        if cluster == nil, !isClosed, url.topology == .cluster || isCluster.value.load(ordering: .relaxed) {
            let querier = RedisQuerier(url, configuration: configuration, reactor: reactor)
            let discovery = ClusterDiscovery(url, querier: querier, reactor: reactor)
            discovery.onChange = { [weak self] in self?.assumeIsolated { $0.leaveFormerMasters() } }
            discovery.refresh()
            cluster = (discovery, querier)
        }
        return cluster?.discovery
    }

    private func refresh() async -> RedisError? {
        guard let discovery else { return RedisError(.closed, "The client was closed.") }
        return await withCheckedContinuation { task in discovery.refresh { task.resume(returning: $0) } }
    }

    private func leaveFormerMasters() {
        let masters = discovery?.map?.masters ?? []
        for (route, entry) in clients where route.master.map(masters.contains) != true {
            clients[route] = nil
            let deadline = reactor.now + configuration.stallBound
            entry.client.assumeIsolated { $0.connection.close(deadline: deadline) {} }
        }
    }

    // MARK: Channels

    /// Subscribes on any master, because a Cluster forwards messages to all. Returns `nil` if the router is closed.
    package func subscribe(
        to channel: String, handler: @escaping @Sendable (RedisSubscriptionEvent) -> Void
    ) -> SubscriptionID? {
        guard !isClosed else { return nil }
        if subscriber == nil {
            let masters = RotatingEndpoint { [weak self, seeds = url.seeds] in
                self?.assumeIsolated { $0.discovery?.map?.masters } ?? seeds
            }
            // The URL has been checked.
            subscriber = try? RedisSubscriber(
                url: url, configuration: following(sentinel ?? masters), reactor: reactor, preamble: .masterOnly)
        }
        return subscriber?.subscribe(to: channel, handler: handler)
    }

    package nonisolated func unsubscribe(_ id: SubscriptionID) {
        reactor.execute { self.assumeIsolated { $0.subscriber?.unsubscribe(id) } }
    }

    // MARK: Closing

    /// Waits for commands that are under way and do not block, at most for `timeout`.
    package func close(timeout: Duration) async {
        isClosed = true
        subscriber?.closeNow()
        cluster?.discovery.close()
        cluster?.querier.closeNow()
        let deadline = reactor.now + timeout
        for (route, entry) in clients.sorted(by: { $0.key.reader != nil && $1.key.reader == nil }) {
            await entry.client.close(timeout: route.reader == nil ? max(deadline - reactor.now, .zero) : .zero)
        }
        sentinel?.closeNow()
    }
}
