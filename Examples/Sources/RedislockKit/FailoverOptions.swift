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
                redis+sentinel:// and redis+cluster://. For other URLs, the guard is off by default. [env: REDISLOCK_REPLICAS]
                """, valueName: "n"))
    var replicas: Int?

    @Flag(
        help: """
            Make a new master pause, but do not wait for replicas to confirm grants. An old master that is cut \
            off may then grant the same lock as the new one. [env: REDISLOCK_UNSAFE_FAILOVER_PAUSE_ONLY]
            """)
    var unsafeFailoverPauseOnly = false

    @Flag(
        help: """
            Turn off the failover guard. After a failover, two clients may hold the same lock. \
            [env: REDISLOCK_UNSAFE_NO_FAILOVER_GUARD]
            """)
    var unsafeNoFailoverGuard = false

    func validate() throws {
        guard (0...16).contains(replicas ?? 0) else { throw ValidationError("--replicas must be between 0 and 16") }
        guard [replicas != nil, unsafeFailoverPauseOnly, unsafeNoFailoverGuard].count(where: \.self) <= 1 else {
            throw ValidationError(
                "--replicas, --unsafe-failover-pause-only and --unsafe-no-failover-guard cannot be combined")
        }
    }

    /// The mode that the flags choose; `nil` if there are none.
    var mode: RedisLocks.Configuration.FailoverGuard? {
        if let replicas { return .on(replicas: replicas) }
        if unsafeFailoverPauseOnly { return .unsafePauseOnly }
        return unsafeNoFailoverGuard ? .unsafeOff : nil
    }
}
