import ArgumentParser
import RedisLocks

/// The options that must be the same in every process of a fleet.
package struct FleetOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Begin every key and channel in Redis with this text, such as shop:. The default is REDISLOCK_KEY_PREFIX.",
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
                Under the failover guard, a new master may pause for the same time.
                """,
            valueName: "duration"
        ),
        transform: duration
    )
    package var maximumTTL = Duration.seconds(60)

    @Option(
        help: """
            How much faster or slower a node's clock may run than this machine's, as a fraction from 0 to 0.1. The \
            default is 0.01.
            """)
    var driftFactor: Double?

    @Option(
        help: ArgumentHelp(
            """
            How far a node's clock may differ from the other nodes' clocks before its vote is ignored, from 10ms \
            to 1s. The default is 1s.
            """,
            valueName: "duration"),
        transform: duration)
    var maximumClockSkew: Duration?

    @Option(
        name: .customLong("durable-node"),
        help: ArgumentHelp(
            "Like --durable, but only for the nth node in the list, counting from 1. You can repeat this option.",
            valueName: "n"))
    var durableNodes: [Int] = []

    @Flag(
        help: """
            Declare that all nodes run with appendonly yes and appendfsync always, so that they can vote immediately \
            after a restart.
            """)
    var durable = false

    @Flag(
        name: .customLong("restart-guard"),
        help: """
            Make a single node wait after a restart before it grants locks, as Redlock nodes do by default. Use \
            this flag if your programs set restartGuard to .on.
            """)
    var hasRestartGuard = false

    @Flag(
        name: .customLong("unsafe-no-restart-guard"),
        help: """
            Let nodes vote immediately after a restart. Two clients may then hold the same lock, and with several \
            nodes they may even get the same fencing token.
            """)
    var noRestartGuard = false

    @OptionGroup var failover: FailoverOptions

    package init() {}

    package func validate() throws {
        guard (Duration.milliseconds(100)...Duration.seconds(86_400)).contains(maximumTTL) else {
            throw ValidationError("--maximum-ttl must be between 100ms and 24h")
        }
        guard !hasRestartGuard || !noRestartGuard else {
            throw ValidationError("--restart-guard and --unsafe-no-restart-guard cannot be combined")
        }
    }

    package func apply(to set: inout NodeSet) throws(Failure) {
        if let stray = durableNodes.first(where: { $0 < 1 || $0 > set.urls.count }) {
            throw Failure(.usage, "--durable-node is \(stray), but the nodes are numbered from 1 to \(set.urls.count)")
        }
        set.keyPrefix = keyPrefix ?? String(NodeList.unquoted(Console.environment("REDISLOCK_KEY_PREFIX")))
        set.durableNodes = Set(durableNodes)
        set.maximumClockSkew = maximumClockSkew
        set.maximumTTL = maximumTTL
        set.driftFactor = driftFactor
        set.areDurable = durable
        set.restartGuard = restartGuard
        set.failoverGuard = failover.choice
    }

    private var restartGuard: RedisLocks.Configuration.RestartGuard {
        if noRestartGuard { return .unsafeOff }
        return hasRestartGuard ? .on : .automatic
    }

    /// Whether all options have their default values.
    package var isDefault: Bool {
        maximumTTL == .seconds(60) && !durable && restartGuard == .automatic && driftFactor == nil
            && maximumClockSkew == nil && keyPrefix == nil
            && durableNodes.isEmpty && failover.choice == .automatic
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
