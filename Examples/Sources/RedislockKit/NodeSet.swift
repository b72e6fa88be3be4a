@_spi(Redislock) import RedisLocks

/// The Redis nodes, and the client settings for them, on most of which the whole fleet must agree.
package struct NodeSet: Sendable {
    package var urls: [String]
    package var keyPrefix: String = ""
    package var allowsPlaintextPassword = false
    /// The positions of the durable nodes in `urls`, counting from 1.
    package var durableNodes: Set<Int> = []
    package var passwordFile: PasswordFile?
    package var sentinelPasswordFile: PasswordFile?
    package var maximumTTL: Duration = .seconds(60)
    package var restartGuard = RedisLocks.Configuration.RestartGuard.automatic
    package var failoverGuard = RedisLocks.Configuration.FailoverGuard.automatic
    package var allowsEviction = false
    package var batchesRequests: Bool = true
    // `nil` leaves the library's default.
    package var driftFactor: Double?
    package var maximumClockSkew: Duration?
    package var nodeTimeout: Duration?
    package var connectTimeout: Duration?
    package var maximumTokenLead: Duration?

    package init(_ urls: [String]) {
        self.urls = urls
    }

    /// A warning about a set of nodes that works but is unwise.
    package var advice: String? {
        guard urls.count.isMultiple(of: 2) else { return nil }
        return "\(urls.count) nodes tolerate no more failures than \(urls.count - 1) would, and make a split vote "
            + "more likely. Use an odd number of nodes."
    }

    /// Whether the failover guard counts replicas and waits for their confirmations.
    var countsReplicas: Bool {
        if failoverGuard == .automatic { return urls.contains { NodeList.isDiscovered($0[...]) } }
        return failoverGuard != .unsafePauseOnly && failoverGuard != .unsafeOff
    }

    package var hasFailoverGuard: Bool { countsReplicas || failoverGuard == .unsafePauseOnly }

    /// Whether a guard counts on `maximumTTL`, so that all clients must keep to it.
    package var hasStrictGuard: Bool {
        hasFailoverGuard || restartGuard == .on || restartGuard == .automatic && urls.count > 1
    }

    /// Returns a default wait. Under the failover guard keys last longer, so the wait is extended to outlast the key of
    /// a holder that was killed.
    ///
    /// - Parameters:
    ///   - usual: The wait without the guard.
    ///   - lifetime: The killed holder's ttl plus its grace period.
    package func defaultWait(_ usual: Duration, outlasting lifetime: Duration) -> Duration {
        guard hasFailoverGuard else { return usual }
        return max(usual, min(lifetime, maximumTTL) + configuration().maximumClockSkew + .seconds(1))
    }

    /// How many nodes may fail.
    var tolerance: Int { (urls.count - 1) / 2 }

    package var lockNodes: LockNodes { LockNodes(urls, durable: durableNodes) }

    /// The configuration that all clients of these nodes share.
    package func configuration(ttl: Duration = .seconds(10)) -> RedisLocks.Configuration {
        var configuration = RedisLocks.Configuration()
        configuration.ttl = min(ttl, maximumTTL)
        configuration.keyPrefix = keyPrefix
        configuration.maximumTTL = maximumTTL
        configuration.restartGuard = restartGuard
        configuration.failoverGuard = failoverGuard
        configuration.clientName = "redislock"
        configuration.unsafeAllowPlaintextPasswords = allowsPlaintextPassword
        configuration.unsafeAllowEviction = allowsEviction
        configuration.nodeTimeout = nodeTimeout
        configuration.batchesRequests = batchesRequests
        configuration.credentials = passwordFile?.provider
        configuration.sentinelCredentials = sentinelPasswordFile?.provider
        if let maximumClockSkew { configuration.maximumClockSkew = maximumClockSkew }
        if let driftFactor { configuration.driftFactor = driftFactor }
        if let connectTimeout { configuration.connectTimeout = connectTimeout }
        if let maximumTokenLead { configuration.maximumTokenLead = maximumTokenLead }
        return configuration
    }

    /// The nodes as a value of REDISLOCK_NODES. Passing them as arguments would expose passwords in the process list.
    package var environmentValue: String { urls.joined(separator: ",") }

    /// The options that another `redislock` or `reservation-service` process needs in order to join the same fleet.
    package var arguments: [String] {
        var arguments: [String] = lockNodes.arguments(for: configuration())
        if let passwordFile { arguments += ["--password-file", passwordFile.path] }
        if let sentinelPasswordFile { arguments += ["--sentinel-password-file", sentinelPasswordFile.path] }
        if let connectTimeout { arguments += ["--connect-timeout", "\(connectTimeout.wholeMilliseconds)ms"] }
        // The node timeout is not passed on, because it may not suit the other process's ttl.
        return arguments
    }

    /// The line that tells an operator at which keys a command has looked.
    var prefixLine: String { "key prefix: \(keyPrefix.isEmpty ? "none" : "\"\(keyPrefix)\"")" }
}
