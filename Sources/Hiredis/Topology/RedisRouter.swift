import Reactor
import Synchronization

/// Sends tasks' commands to the master that has their key: the server of a URL, the one that Sentinels name, or one of a Cluster.
///
/// The router runs on its Reactor, and its owner must close it.
package actor RedisRouter {
    package typealias Replies = [Result<RedisValue, RedisError>]

    private typealias Route = RouterConnections.Route

    private final class Flag: Sendable {
        let value = Atomic(false)
    }

    private nonisolated let reactor: Reactor
    private let url: RedisURL
    private let configuration: RedisConfiguration
    /// Set by a handshake.
    private let isCluster = Flag()
    private let connections: RouterConnections
    private var cluster: (discovery: ClusterDiscovery, querier: RedisQuerier)?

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
        let commands: [RedisCommand] = preamble.commands + [RedisCommand("INFO", "cluster")]
        let handshake = RedisPreamble(commands: commands) { [isCluster] replies in
            if ServerInfo(replies)["cluster_enabled"] == "1" { isCluster.value.store(true, ordering: .relaxed) }
            return preamble.verify(replies.dropLast())
        }
        connections = RouterConnections(url: url, configuration: configuration, preamble: handshake, reactor: reactor)
    }

    // MARK: Commands

    /// Sends commands in a row, and follows a Cluster's redirections. All their keys must have the hash tag of `key`.
    ///
    /// - Parameter reader: commands that block have a connection for each reader.
    package func pipeline(_ commands: [RedisCommand], key: String, reader: Int? = nil, timeout: Duration) async
        -> Replies
    {
        let slot = HashSlot.of(Array(key.utf8))
        let deadline = reactor.now + timeout
        if let error = await findMaster(of: slot) { return commands.map { _ in .failure(error) } }
        var route = Route(master: discovery?.map?.master(of: slot), reader: reader)
        var results = await send(commands, by: route, until: deadline)
        // The master has left the slot map while the commands waited for a connection.
        if let master = discovery?.map?.master(of: slot), master != route.master, results.allSatisfy(Self.isUnsent) {
            route.master = master
            if reactor.now < deadline { results = await send(commands, by: route, until: deadline) }
        }
        for _ in 0..<Redirection.limit {
            let redirected = results.indices.filter { Self.target(in: results[$0]) != nil }
            guard let discovery, let first = redirected.first else { break }
            guard let (target, isAsked) = Self.target(in: results[first]) else { break }
            if discovery.map == nil { _ = await refresh() }
            guard discovery.map != nil else { break }
            let master = target.relative(to: route.master ?? url.endpoint)
            if !isAsked { discovery.moved(slot, to: master) }
            route.master = master
            let prelude: [RedisCommand] = isAsked ? [.asking] : []
            let replies = await send(redirected.flatMap { prelude + [commands[$0]] }, by: route, until: deadline)
            for (place, index) in redirected.enumerated() {
                results[index] = replies[place * (prelude.count + 1) + prelude.count]
            }
        }
        return results
    }

    /// Returns an error if the URL is that of a Cluster, and no master serves the slot even after a refresh.
    private func findMaster(of slot: Int) async -> RedisError? {
        guard url.topology == .cluster, discovery?.map?.master(of: slot) == nil else { return nil }
        let failure: RedisError? = await refresh()
        guard discovery?.map?.master(of: slot) == nil else { return nil }
        let map: SlotMap = discovery?.map ?? SlotMap()
        return failure ?? RedisError(.connectFailed, "A command cannot be sent: \(map.whyUnserved(slot))")
    }

    private static func isUnsent(_ result: Result<RedisValue, RedisError>) -> Bool {
        guard case .failure(let error) = result else { return false }
        return !error.mayHaveBeenExecuted && error.code != .cancelled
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
            results = await (try connections.client(for: route)).pipeline(commands, timeout: deadline - reactor.now)
        } catch {
            return commands.map { _ in .failure(error) }
        }
        for result in results {
            switch result {
            case .failure(let error) where error.code != .cancelled: suspect(route.master)
            case .success(.error(let error)) where error.code == "CLUSTERDOWN": suspect(route.master)
            case .success(.error(let error)) where error.isOfReplica:
                // On a demoted master, reads and subscriptions do not fail, but they no longer get any data.
                connections.reconnect(because: RedisError(.connectionLost, "The server is a replica: \(error.message)"))
                return results
            case .success, .failure: break
            }
        }
        guard !connections.isClosed else { return results }
        return results.map { $0.mapError(Self.asLostIfClosed) }
    }

    /// The router closes its connections to former masters, which must not look like its own end.
    private static func asLostIfClosed(_ error: RedisError) -> RedisError {
        guard error.code == .closed else { return error }
        return RedisError(
            .connectionLost, "\(error.message) That server has left the Cluster's slot map.",
            mayHaveBeenExecuted: error.mayHaveBeenExecuted)
    }

    /// Changes whenever commands for that key use a new connection.
    package func connectionNumber(for key: String) -> UInt64 {
        let master = discovery?.map?.master(of: HashSlot.of(Array(key.utf8)))
        return connections.number(of: Route(master: master))
    }

    private func suspect(_ master: RedisURL.Endpoint?) {
        connections.askSentinels()
        discovery?.refresh(suspecting: master)
    }

    // MARK: A Cluster

    private var isKnownCluster: Bool { url.topology == .cluster || isCluster.value.load(ordering: .relaxed) }

    /// `nil` unless the URL or a handshake has said that this is a Cluster.
    private var discovery: ClusterDiscovery? {
        if cluster == nil, !connections.isClosed, isKnownCluster {
            let querier = RedisQuerier(url, configuration: configuration, reactor: reactor)
            let discovery = ClusterDiscovery(url, querier: querier, reactor: reactor)
            discovery.onChange = { [weak self] in self?.assumeIsolated { $0.leaveFormerMasters() } }
            discovery.refresh()
            cluster = (discovery, querier)
            connections.membership = ClusterMembership(discovery: discovery, querier: querier)
        }
        return cluster?.discovery
    }

    private func refresh() async -> RedisError? {
        guard let discovery else { return RedisError(.closed, "The client was closed.") }
        return await withCheckedContinuation { task in discovery.refresh { task.resume(returning: $0) } }
    }

    private func leaveFormerMasters() {
        connections.closeClients(except: discovery?.map?.masters ?? [])
    }

    // MARK: Channels

    /// Subscribes on any master, because a Cluster forwards messages to all. Returns `nil` if the router is closed.
    package func subscribe(
        to channel: String, handler: @escaping @Sendable (RedisSubscriptionEvent) -> Void
    ) -> SubscriptionID? {
        // The subscriber needs the check of membership, which comes with the discovery.
        _ = discovery
        let subscriber: RedisSubscriber? = connections.subscriber { [weak self] in
            self?.assumeIsolated { $0.discovery?.map?.masters }
        }
        return subscriber?.subscribe(to: channel, handler: handler)
    }

    package nonisolated func unsubscribe(_ id: SubscriptionID) {
        reactor.execute { self.assumeIsolated { $0.connections.unsubscribe(id) } }
    }

    // MARK: Closing

    /// Waits for commands that are under way and do not block, at most for `timeout`.
    package func close(timeout: Duration) async {
        connections.beginClosing()
        cluster?.discovery.close()
        await connections.finishClosing(by: reactor.now + timeout)
        cluster?.querier.closeNow()
    }
}
