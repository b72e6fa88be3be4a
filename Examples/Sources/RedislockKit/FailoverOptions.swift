import ArgumentParser
import RedisLocks

/// The options of the failover guard, which must be the same in every process of a fleet.
struct FailoverOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            Turn on the failover guard, which keeps locks exclusive across a failover, for masters with this many \
            replicas (0 to 16).
            """,
            discussion: """
                Half of the replicas, rounded up, must confirm each grant and renewal. The default is 2 for \
                redis+sentinel:// and redis+cluster://. For other URLs, the guard is off by default.
                """, valueName: "n"))
    var replicas: Int?

    @Flag(
        help: """
            Make a new master pause, but do not wait for replicas to confirm grants. An old master that is cut \
            off may then grant the same lock as the new one.
            """)
    var unsafeFailoverPauseOnly = false

    @Flag(help: "Turn off the failover guard. After a failover, two clients may hold the same lock.")
    var unsafeNoFailoverGuard = false

    func validate() throws {
        guard (0...16).contains(replicas ?? 0) else { throw ValidationError("--replicas must be between 0 and 16") }
        guard [replicas != nil, unsafeFailoverPauseOnly, unsafeNoFailoverGuard].count(where: \.self) <= 1 else {
            throw ValidationError(
                "--replicas, --unsafe-failover-pause-only and --unsafe-no-failover-guard cannot be combined")
        }
    }

    var choice: FailoverGuardChoice {
        if let replicas { return .replicas(replicas) }
        if unsafeFailoverPauseOnly { return .pauseOnly }
        return unsafeNoFailoverGuard ? .off : .automatic
    }
}

/// The library's setting, in a form that can be passed on to another process.
package enum FailoverGuardChoice: Sendable, Equatable {
    case automatic, pauseOnly, off
    case replicas(Int)

    var setting: RedisLocks.Configuration.FailoverGuard {
        switch self {
        case .automatic: .automatic
        case .pauseOnly: .unsafePauseOnly
        case .off: .unsafeOff
        case .replicas(let count): .on(replicas: count)
        }
    }

    var arguments: [String] {
        switch self {
        case .automatic: []
        case .pauseOnly: ["--unsafe-failover-pause-only"]
        case .off: ["--unsafe-no-failover-guard"]
        case .replicas(let count): ["--replicas", "\(count)"]
        }
    }
}
