import ArgumentParser
import RedisLocks

/// The options of the failover guard, which every process of a fleet must say alike.
struct FailoverOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Turns the failover guard on, for masters with so many replicas: 0 to 16.",
            discussion: """
                Half of them, rounded up, must confirm each grant and renewal. Default: 2 for redis+sentinel:// and \
                redis+cluster://, and no guard for other URLs.
                """, valueName: "n"))
    var replicas: Int?

    @Flag(
        help: "A new master pauses, but no replica confirms. A master that is cut off may grant beside its successor.")
    var unsafeFailoverPauseOnly = false

    @Flag(help: "Turns the failover guard off. After a failover two may hold the lock.")
    var unsafeNoFailoverGuard = false

    func validate() throws {
        guard (0...16).contains(replicas ?? 0) else { throw ValidationError("--replicas must be between 0 and 16") }
        guard [replicas != nil, unsafeFailoverPauseOnly, unsafeNoFailoverGuard].count(where: \.self) <= 1 else {
            throw ValidationError(
                "--replicas, --unsafe-failover-pause-only and --unsafe-no-failover-guard exclude each other")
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
