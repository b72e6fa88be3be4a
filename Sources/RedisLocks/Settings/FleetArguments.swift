import Hiredis

extension LockNodes {
    /// Chooses a single node for one URL, and Redlock for several. `durable` has positions that count from 1.
    @_spi(Redislock)
    public init(_ urls: [String], durable: Set<Int>) {
        let nodes: [Node] = zip(urls, 1...).map { Node($0, isDurable: durable.contains($1)) }
        self = nodes.count == 1 ? .node(urls[0], isDurable: nodes[0].isDurable) : .redlock(nodes)
    }

    /// The options with which `redislock` or `reservation-service` agrees with a client of these nodes.
    @_spi(Redislock)
    public func arguments(for configuration: RedisLocks.Configuration) -> [String] {
        let usual: RedisLocks.Configuration = .init()
        var arguments: [String] = []
        let prefix: String = configuration.keyPrefix
        if !prefix.isEmpty {
            arguments += prefix.hasPrefix("-") ? ["--key-prefix=\(prefix)"] : ["--key-prefix", prefix]
        }
        if configuration.maximumTTL != usual.maximumTTL {
            arguments += ["--maximum-ttl", configuration.maximumTTL.asArgument]
        }
        if configuration.driftFactor != usual.driftFactor {
            arguments += ["--drift-factor", "\(configuration.driftFactor)"]
        }
        if configuration.maximumClockSkew != usual.maximumClockSkew {
            arguments += ["--maximum-clock-skew", configuration.maximumClockSkew.asArgument]
        }
        for (node, position) in zip(nodes, 1...) where node.isDurable {
            arguments += ["--durable-node", "\(position)"]
        }
        switch configuration.restartGuard {
        case .automatic: break
        case .on: arguments += ["--restart-guard"]
        case .unsafeOff: arguments += ["--unsafe-no-restart-guard"]
        }
        switch configuration.failoverGuard.mode {
        case .automatic: break
        case .on(let replicas): arguments += ["--replicas", "\(replicas)"]
        case .pauseOnly: arguments += ["--unsafe-failover-pause-only"]
        case .off: arguments += ["--unsafe-no-failover-guard"]
        }
        if configuration.unsafeAllowPlaintextPasswords { arguments += ["--unsafe-plaintext-password"] }
        if configuration.unsafeAllowEviction { arguments += ["--unsafe-allow-eviction"] }
        return arguments
    }
}

/// The command line that initializes a client's servers, for its error messages.
struct InitAdvice: Sendable, Equatable, CustomStringConvertible {
    private(set) var description: String = "`redislock init`"

    init() {}

    init(_ nodes: LockNodes, at urls: [RedisURL], _ configuration: RedisLocks.Configuration) {
        // A printed URL lacks its passwords and TLS files, so it would not work in place of one that has them.
        let hasProvider: Bool = configuration.credentials != nil || configuration.sentinelCredentials != nil
        let arePrintable: Bool =
            !hasProvider && urls.allSatisfy { $0.password == nil && $0.ofSentinels.password == nil && $0.tls == nil }
        let servers: [String] = arePrintable ? urls.flatMap { ["--node", "\($0)"] } : []
        let words: [String] = ["redislock", "init"] + servers + nodes.arguments(for: configuration)
        description = "`\(words.map(Self.quotedForShell).joined(separator: " "))`"
        if !arePrintable { description += " with these servers in REDISLOCK_NODES" }
        if configuration.credentials != nil { description += " and their --password-file" }
        if configuration.sentinelCredentials != nil { description += " and their --sentinel-password-file" }
    }

    private static func quotedForShell(_ word: String) -> String {
        let isPlain: Bool = word.allSatisfy { $0.isLetter || $0.isNumber || "-_=:/.,+".contains($0) }
        return isPlain ? word : "'\(word.replacing("'", with: #"'\''"#))'"
    }
}

extension Duration {
    fileprivate var asArgument: String { inSeconds.filter { $0 != " " } }
}
