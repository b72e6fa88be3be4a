import ArgumentParser
import RedisLocks

/// What every process of a fleet must say alike.
package struct FleetOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The longest ttl that anybody uses on these nodes: 100ms to 24h; default 60s.",
            discussion: """
                The same for the whole fleet. Among several nodes, one that restarted, was emptied or is new does not vote \
                for a little longer than this, until all that it may have forgotten has expired. A new master under the \
                failover guard may pause as long.
                """,
            valueName: "duration"
        ),
        transform: duration
    )
    package var maximumTTL = Duration.seconds(60)

    @Option(help: "How far a node's clock may run away from ours, as a part of the time: 0 to 0.1; default 0.01.")
    var driftFactor: Double?

    @Option(
        help: ArgumentHelp(
            "How far a node's clock may be off the others' for it to vote: 10ms to 1s; default 1s.",
            valueName: "duration"),
        transform: duration)
    var maximumClockSkew: Duration?

    @Option(
        name: .customLong("durable-node"),
        help: ArgumentHelp(
            "As --durable, for the node at this place in the list, from 1. May be repeated.", valueName: "n"))
    var durableNodes: [Int] = []

    @Flag(help: "All nodes run with appendonly yes and appendfsync always: a restart costs them no vote.")
    var durable = false

    @Flag(
        name: .customLong("restart-guard"),
        help: """
            A single node does not vote right after a restart, as several do not in any case: for fleets whose programs \
            set restartGuard to .on.
            """)
    var hasRestartGuard = false

    @Flag(
        name: .customLong("unsafe-no-restart-guard"),
        help: """
            Let nodes vote right after a restart. Two may then hold the lock; with several nodes, even with the same \
            token.
            """)
    var noRestartGuard = false

    @OptionGroup var failover: FailoverOptions

    package init() {}

    package func validate() throws {
        guard (Duration.milliseconds(100)...Duration.seconds(86_400)).contains(maximumTTL) else {
            throw ValidationError("--maximum-ttl must be between 100ms and 24h")
        }
        guard !hasRestartGuard || !noRestartGuard else {
            throw ValidationError("--restart-guard and --unsafe-no-restart-guard exclude each other")
        }
    }

    package func apply(to set: inout NodeSet) throws(Failure) {
        if let stray = durableNodes.first(where: { $0 < 1 || $0 > set.urls.count }) {
            throw Failure(.usage, "--durable-node is \(stray), but the nodes count from 1 to \(set.urls.count)")
        }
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

    /// Whether nothing was said.
    package var isDefault: Bool {
        maximumTTL == .seconds(60) && !durable && restartGuard == .automatic && driftFactor == nil
            && maximumClockSkew == nil
            && durableNodes.isEmpty && failover.choice == .automatic
    }
}

/// For options that are durations.
package func duration(_ text: String) throws -> Duration {
    do {
        return try DurationArgument.parse(text)
    } catch {
        throw ValidationError(error.description)
    }
}
