import Hiredis
import Reactor

/// Validates a client's nodes as far as is possible without a connection, and builds them.
struct NodeFactory: Sendable {
    let identities: [NodeIdentity]
    /// `nil` without the failover guard.
    private(set) var rules: TermRules?
    let initAdvice: InitAdvice
    var connection = RedisConfiguration()
    private let configuration: RedisLocks.Configuration
    private let keyspace: Keyspace

    init(_ nodes: LockNodes, configuration: RedisLocks.Configuration) throws(LockError) {
        self.configuration = configuration
        keyspace = Keyspace(try KeyPrefix(configuration.keyPrefix))
        connection.connectTimeout = configuration.connectTimeout
        connection.stallBound = configuration.fixedTimers.stallBound
        connection.clientName = configuration.clientName
        connection.credentials = configuration.credentials.map(RedisLocks.Credentials.forConnections)
        connection.sentinelCredentials = configuration.sentinelCredentials.map(RedisLocks.Credentials.forConnections)
        connection.unsafeAllowPlaintextPasswords = configuration.unsafeAllowPlaintextPasswords
        // Allow a command for each waiter and each lease, plus a margin, so that users reach `maximumWaiters` first.
        connection.maximumPending = configuration.maximumWaiters * 2 + 65_536
        // Several nodes can afford larger writes: while we write to one server, the others are already working.
        if nodes.nodes.count > 1 { connection.earlyWriteSize = 1 << 16 }
        do throws(RedisError) {
            identities = try Self.identities(of: nodes, connection)
            try connection.validate()
        } catch {
            throw LockError(.misconfigured, error.message)
        }
        initAdvice = InitAdvice(nodes, at: identities.map(\.url), configuration)
        rules = TermRules(configuration, isDiscovered: identities.contains { $0.url.topology != .server })
        rules?.initAdvice = initAdvice
        if identities.count > 1, rules != nil || identities.contains(where: { $0.url.topology != .server }) {
            throw LockError(
                .misconfigured,
                "Several nodes mean Redlock, which needs single servers without replicas. To use Sentinels or "
                    + "a Cluster, give their URL as the only node. Set `failoverGuard` only for one node.")
        }
        if identities.first?.url.topology == .cluster, configuration.restartGuard == .on {
            throw LockError(.misconfigured, ClusterNode.noRestartGuard)
        }
    }

    private static func identities(of nodes: LockNodes, _ connection: RedisConfiguration) throws(RedisError)
        -> [NodeIdentity]
    {
        var identities: [NodeIdentity] = []
        let processes = ServerProcesses()
        for (index, node) in nodes.nodes.enumerated() {
            let url = try nodes.url(of: node)
            try url.checkSeeds(for: connection)
            if let twin = identities.first(where: { $0.url.location == url.location }) {
                throw RedisError(
                    .invalidURL,
                    "Nodes \(twin.index + 1) and \(index + 1) are both \(url.location); a quorum needs different servers."
                )
            }
            identities.append(
                NodeIdentity(
                    index: index, url: url, isDurable: node.isDurable, isAlone: nodes.nodes.count == 1,
                    processes: processes))
        }
        return identities
    }

    /// Must be called on the reactor.
    func makeNodes(on reactor: Reactor) -> [any LockNode] {
        identities.map { identity in
            let logins: LoginHistory = LoginHistory()
            var factory: NodeFactory = self
            factory.connection.logins = logins
            let node: any LockNode = factory.node(identity, on: reactor)
            logins.onFailure = { [weak node] in node?.onEvent?(.loginFailed($0)) }
            return node
        }
    }

    private func node(_ identity: NodeIdentity, on reactor: Reactor) -> any LockNode {
        if case .sentinel = identity.url.topology { return master(identity, on: reactor) }
        // A plain URL may lead to a Cluster only if the user has chosen a failover guard.
        let mayBeCluster: Bool = identity.url.topology == .cluster || configuration.failoverGuard != .automatic
        return identity.isAlone && mayBeCluster ? cluster(identity, on: reactor) : master(identity, on: reactor)
    }

    private func cluster(_ identity: NodeIdentity, on reactor: Reactor) -> ClusterNode {
        let url = identity.url
        let querier = RedisQuerier(url, configuration: connection, reactor: reactor)
        let discovery = ClusterDiscovery(url, querier: querier, reactor: reactor)
        var shardFactory: NodeFactory = self
        shardFactory.connection.membership = ClusterMembership(discovery: discovery, querier: querier)
        let node = ClusterNode(
            label: "\(url)", isDurable: identity.isDurable, onlySlot: keyspace.prefix.slot,
            seed: url.topology == .server ? master(identity, on: reactor) : nil, discovery: discovery, timers: reactor
        ) { [shardFactory] address in
            var shard = identity
            shard.url = url.at(address)
            shard.isShard = true
            let place = TermsKeyLocator.Shard(address: address, discovery: discovery)
            return shardFactory.master(shard, as: place, on: reactor)
        }
        node.onClose = querier.closeNow
        return node
    }

    private func master(
        _ identity: NodeIdentity, as shard: TermsKeyLocator.Shard? = nil, on reactor: Reactor
    ) -> any MasterNode {
        let isSingle: Bool = identity.isAlone && !identity.isShard && identity.url.topology == .server
        let pauseRules: PauseRules? = isSingle && rules == nil ? PauseRules(configuration) : nil
        let node: RedisLockNode
        do {
            node = try RedisLockNode(
                identity, configuration: configuration, connection: connection, keyspace: keyspace,
                isGuarded: rules != nil, isRestartAware: pauseRules != nil,
                reactor: reactor)
        } catch {
            preconditionFailure("Settings that were checked are refused: \(error)")
        }
        guard isSingle else { return underFailoverGuard(node, as: shard, on: reactor) }
        let server = RedisRestartableServer(node, takesLocks: configuration.takesLocks)
        let restartAware: RestartAwareNode? = pauseRules.map {
            RestartAwareNode(node, server, primary: server, rules: $0, configuration: configuration, timers: reactor)
        }
        let guarded: any MasterNode = restartAware ?? underFailoverGuard(node, as: shard, on: reactor)
        return WriteBackNode.wrapping(guarded, server, configuration: configuration, timers: reactor)
    }

    private func underFailoverGuard(
        _ node: RedisLockNode, as shard: TermsKeyLocator.Shard?, on reactor: Reactor
    ) -> any MasterNode {
        guard let rules else { return node }
        let replicated = RedisReplicatedMaster(node, rules: rules, shard: shard, reactor: reactor)
        return GuardedNode(
            node, replicated, rules: rules, timeout: configuration.connectTimeout, timers: reactor, jobs: reactor)
    }
}
