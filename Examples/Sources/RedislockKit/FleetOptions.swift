import ArgumentParser
@_spi(Redislock) import RedisLocks

/// The options that must be the same in every process of a fleet.
///
/// Nest no option group here: in a debug build, each level of nesting multiplies the time that parsing takes.
package struct FleetOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Begin every key and channel in Redis with this text, such as shop:. [env: REDISLOCK_KEY_PREFIX]",
            discussion: """
                All clients that share locks must use the same prefix. A sharded database behind one address needs a \
                prefix with a hash tag, such as shop:{locks}:.
                """,
            valueName: "text"))
    var keyPrefix: String?

    @Option(
        help: ArgumentHelp(
            "The longest ttl that any client uses on these nodes, from 100ms to 24h. The default is 60s.",
            discussion: """
                All clients must use the same value. With several nodes, a node that is new, has restarted or was \
                emptied does not vote for a little longer than this, so that any locks it has lost expire first. \
                Under the failover guard, a new master may pause for the same time. [env: REDISLOCK_MAXIMUM_TTL]
                """,
            valueName: "duration"
        ),
        transform: duration
    )
    package var maximumTTL: Duration?

    @Option(
        help: """
            How much faster or slower a node's clock may run than this machine's, as a fraction from 0 to 0.1. The \
            default is 0.01. [env: REDISLOCK_DRIFT_FACTOR]
            """)
    var driftFactor: Double?

    @Option(
        help: ArgumentHelp(
            """
            How far a node's clock may differ from the other nodes' clocks before its vote is ignored, from 10ms \
            to 1s. The default is 1s. [env: REDISLOCK_MAXIMUM_CLOCK_SKEW]
            """,
            valueName: "duration"),
        transform: duration)
    var maximumClockSkew: Duration?

    @Option(
        name: .customLong("durable-node"),
        help: ArgumentHelp(
            "Like --durable, but only for the nth node in the list, counting from 1. You can repeat this option.",
            discussion: "[env: REDISLOCK_DURABLE_NODES, such as 1,3]",
            valueName: "n"))
    var durableNodes: [Int] = []

    @Flag(
        help: """
            Declare that all nodes run with appendonly yes and appendfsync always, so that they can vote immediately \
            after a restart. [env: REDISLOCK_DURABLE]
            """)
    var durable = false

    @Flag(
        name: .customLong("restart-guard"),
        help: """
            Make a single node wait before it grants locks even if it is new or empty, as Redlock nodes do by default. Use \
            this flag if your programs set restartGuard to .on. [env: REDISLOCK_RESTART_GUARD]
            """)
    var hasRestartGuard = false

    @Flag(
        name: .customLong("unsafe-no-restart-guard"),
        help: """
            Let nodes vote immediately after a restart. Two clients may then hold the same lock, and with several \
            nodes they may even get the same fencing token. [env: REDISLOCK_UNSAFE_NO_RESTART_GUARD]
            """)
    var noRestartGuard = false

    @Option(
        help: ArgumentHelp(
            """
            Turn on the failover guard, which keeps locks exclusive across a failover, for masters with this many \
            replicas (0 to 16).
            """,
            discussion: """
                Half of the replicas, rounded up, must confirm each grant and renewal. The default is 2 for \
                redis+sentinel:// and redis+cluster://. For other URLs, the guard is off by default. [env: REDISLOCK_REPLICAS]
                """, valueName: "n"))
    var replicas: Int?

    @Flag(
        help: """
            Make a new master pause, but do not wait for replicas to confirm grants. An old master that is cut \
            off may then grant the same lock as the new one. [env: REDISLOCK_UNSAFE_FAILOVER_PAUSE_ONLY]
            """)
    var unsafeFailoverPauseOnly: Bool = false

    @Flag(
        help: """
            Turn off the failover guard. After a failover, two clients may hold the same lock. \
            [env: REDISLOCK_UNSAFE_NO_FAILOVER_GUARD]
            """)
    var unsafeNoFailoverGuard: Bool = false

    package init() {}

    package func validate() throws {
        guard (0...16).contains(replicas ?? 0) else { throw ValidationError("--replicas must be between 0 and 16") }
        guard [replicas != nil, unsafeFailoverPauseOnly, unsafeNoFailoverGuard].count(where: \.self) <= 1 else {
            throw ValidationError(
                "--replicas, --unsafe-failover-pause-only and --unsafe-no-failover-guard cannot be combined")
        }
        if let maximumTTL, !(Duration.milliseconds(100)...Duration.seconds(86_400)).contains(maximumTTL) {
            throw ValidationError("--maximum-ttl must be between 100ms and 24h")
        }
        guard !hasRestartGuard || !noRestartGuard else {
            throw ValidationError("--restart-guard and --unsafe-no-restart-guard cannot be combined")
        }
    }

    /// Applies the flags, and the variables of the other settings. Private servers get no variables.
    package func apply(to set: inout NodeSet, isPrivate: Bool = false) throws(Failure) {
        if let stray = durableNodes.first(where: { $0 < 1 || $0 > set.urls.count }) {
            throw Failure(.usage, "--durable-node is \(stray), but the nodes are numbered from 1 to \(set.urls.count)")
        }
        let keys: [FleetSettings.Key] = isPrivate ? [] : FleetSettings.Key.allCases.filter { !hasFlag(for: $0) }
        let variables: FleetSettings = try FleetVariables.read(keys, for: set.urls)
        set.keyPrefix = keyPrefix ?? variables.configuration.keyPrefix
        set.durableNodes = durable ? Set(1..<set.urls.count + 1) : variables.durableNodes.union(durableNodes)
        set.maximumClockSkew = maximumClockSkew ?? variables.configuration.maximumClockSkew
        set.maximumTTL = maximumTTL ?? variables.configuration.maximumTTL
        set.driftFactor = driftFactor ?? variables.configuration.driftFactor
        set.restartGuard = restartGuard ?? variables.configuration.restartGuard
        set.failoverGuard = failoverGuard ?? variables.configuration.failoverGuard
    }

    private func hasFlag(for key: FleetSettings.Key) -> Bool {
        switch key {
        case .keyPrefix: keyPrefix != nil
        case .maximumTTL: maximumTTL != nil
        case .driftFactor: driftFactor != nil
        case .maximumClockSkew: maximumClockSkew != nil
        case .durable, .durableNodes: durable || !durableNodes.isEmpty
        case .restartGuard, .unsafeNoRestartGuard: restartGuard != nil
        case .replicas, .unsafeFailoverPauseOnly, .unsafeNoFailoverGuard: failoverGuard != nil
        }
    }

    private var restartGuard: RedisLocks.Configuration.RestartGuard? {
        if noRestartGuard { return .unsafeOff }
        return hasRestartGuard ? .on : nil
    }

    private var failoverGuard: RedisLocks.Configuration.FailoverGuard? {
        if let replicas { return .on(replicas: replicas) }
        if unsafeFailoverPauseOnly { return .unsafePauseOnly }
        return unsafeNoFailoverGuard ? .unsafeOff : nil
    }

    /// Whether all options have their default values.
    package var isDefault: Bool {
        FleetSettings.Key.allCases.allSatisfy { !hasFlag(for: $0) || $0 == .maximumTTL && maximumTTL == .seconds(60) }
    }
}

/// Parses the value of a duration option.
package func duration(_ text: String) throws -> Duration {
    do {
        return try DurationArgument.parse(text)
    } catch {
        throw ValidationError(error.description)
    }
}
