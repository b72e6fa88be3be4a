import Hiredis

/// The commands sent on each new connection to a lock node, and the check of whether the server is usable.
struct NodeSetUp: Sendable {
    private let identity: NodeIdentity
    private let allowsEviction: Bool
    private let needsRunID: Bool
    private let topology: GrantingScript.Topology
    private let isRestartAware: Bool
    private let refusesCluster: Bool
    private let takesLocks: Bool
    private let facts: FactsCell

    /// The scripts' commands, tried on a missing key: some users may take locks, but not renew or release them.
    private var probes: [RedisCommand] {
        [RedisCommand("PEXPIRE", facts.keyspace.probeKey, "1"), RedisCommand("DEL", facts.keyspace.probeKey)]
    }

    /// - Parameter facts: gets what the server says of itself.
    init(
        _ identity: NodeIdentity, configuration: RedisLocks.Configuration, topology: GrantingScript.Topology,
        isRestartAware: Bool, facts: FactsCell
    ) {
        self.identity = identity
        self.facts = facts
        self.topology = topology
        self.isRestartAware = isRestartAware
        refusesCluster = identity.isAlone && !topology.hasTerm && configuration.failoverGuard == .automatic
        takesLocks = configuration.takesLocks
        allowsEviction = configuration.unsafeAllowEviction
        needsRunID = !identity.isAlone || configuration.restartGuard == .on
    }

    var preamble: RedisPreamble {
        guard takesLocks else { return RedisPreamble(commands: ServerFacts.commands) { verdict(on: $0) } }
        var scripts: [RedisScript] = ExclusivePrimitive.scripts(for: topology)
        if isRestartAware { scripts.append(RedisRestartableServer.recordScript) }
        let loads: [RedisCommand] = scripts.map(\.loadCommand)
        return RedisPreamble(commands: ServerFacts.commands + probes + loads) { verdict(on: $0) }
    }

    private func verdict(on replies: [RedisValue]) -> RedisError? {
        let factReplies = replies.prefix(ServerFacts.commands.count)
        let rest = replies.dropFirst(ServerFacts.commands.count)
        let probed = rest.prefix(probes.count)
        let loaded = rest.dropFirst(probes.count)
        // `ServerFacts` decides whether we can do without INFO and ROLE. Without SCRIPT LOAD, scripts are sent by EVAL.
        if let error = (factReplies + loaded).compactMap(\.serverError).first(where: { !$0.deniesCommand }) {
            return refusal(error)
        }
        let parsed = ServerFacts.parse(Array(factReplies))
        facts.set(parsed)
        if refusesCluster, parsed.isCluster {
            return RedisError(
                .refused,
                "\(identity.url) is part of a Redis Cluster, whose failovers a plain URL does not guard against. Write "
                    + "redis+cluster:// instead, or set `failoverGuard`.", isPermanent: true)
        }
        let flaw = parsed.flaw(allowsEviction: allowsEviction, isDurable: identity.isDurable, needsRunID: needsRunID)
        if let flaw = flaw ?? flawAmongOthers(parsed) {
            return RedisError(.refused, "\(identity.url) \(flaw).", isPermanent: !parsed.mayChange)
        }
        // Only a denied command counts. The server may refuse writes temporarily, or the user may be limited to other
        // keys.
        return probed.compactMap(\.serverError).first(where: \.deniesCommand).map(refusal)
    }

    private func refusal(_ error: RedisServerError) -> RedisError {
        let refusal: RedisError = .refusal(of: "the set-up of a lock node", by: "\(identity.url)", error)
        // A server that has restarted may have the user, but not yet its permissions.
        return error.code == "NOPERM" ? refusal.concerningLogin : refusal
    }

    private func flawAmongOthers(_ facts: ServerFacts) -> String? {
        guard !identity.isAlone else { return nil }
        if let other = identity.processes.register(facts.runID, for: identity.index) {
            return "is the same server as node \(other + 1) of the list; a quorum needs independent ones"
        }
        // Under Redlock all names share one key of tokens, which a Cluster would require to be in each name's slot.
        return facts.isCluster ? "is a Redis Cluster; each Redlock node must be a standalone server" : nil
    }
}
