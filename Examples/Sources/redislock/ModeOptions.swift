import ArgumentParser
import RedisLocks
import RedislockKit

/// The options that choose the lock's mode or a periodic schedule. The library's limits are checked here too, so that
/// errors name the flags.
struct ModeOptions: ParsableArguments {
    @Flag(name: [.customShort("x"), .long], help: "Hold the lock exclusively. This is the default.")
    var exclusive = false

    @Flag(
        name: .shortAndLong,
        help: "Share the lock with other --shared holders (readers), but never with an exclusive holder.")
    var shared = false

    @Option(
        help: ArgumentHelp(
            "Use the lock as a semaphore with this many permits. Redlock does not support a limit above 1.",
            valueName: "n"))
    var limit: Int?

    @Option(help: ArgumentHelp("Take this many of the permits that --limit allows. The default is 1.", valueName: "n"))
    var permits: Int?

    @Flag(
        help: """
            Hold the lock exclusively, and wait for it in order of arrival. With -v, your position in the queue is \
            logged.
            """)
    var fair = false

    @Option(
        help: ArgumentHelp(
            """
            Run as a candidate for leader. While this process leads, redislock leader prints this text, which may \
            have up to 1024 bytes.
            """,
            discussion: "This option implies --fair, and changes the default of --wait to a year.", valueName: "text"))
    var metadata: String?

    @Option(
        help: ArgumentHelp(
            """
            Run the command only if it has not yet run in the current period of this length (1s to 366d). \
            Otherwise, exit with 75 or --conflict-exit-code, or with 76 if that run has not succeeded.
            """,
            discussion: """
                Periods are counted from 1970 by this machine's clock, so periods of 24h begin at 00:00 UTC. A start in the \
                last 5s of a period, or in its last tenth if that is shorter, waits for the next period and belongs to it.
                """,
            valueName: "duration"),
        transform: period)
    var oncePer: Duration?

    @Option(
        help: ArgumentHelp(
            """
            Shift the start of each --once-per period later by this much. If summer time moves your job, choose it so \
            that the job starts in the middle of a period.
            """,
            valueName: "duration"),
        transform: duration)
    var offset: Duration?

    @Option(
        help: ArgumentHelp(
            """
            Run the command for this scheduled time, in Unix milliseconds, unless it has already run for this \
            time or a later one.
            """, valueName: "ms"),
        transform: instant)
    var occurrence: Int64?

    @Flag(
        help: ArgumentHelp(
            """
            Count a run as done only when the command exits with status 0, instead of when it starts. If the \
            command fails, a waiting process takes over.
            """,
            discussion: "This flag changes the default of --wait to the period, or to a day with --occurrence."))
    var untilDone = false

    @Flag(
        help: """
            Take over the lock that redislock acquire has left held, with the handle in REDISLOCK_HANDLE. This waits \
            only for servers that fail, and exits with 74 if the lock was lost.
            """)
    var resume: Bool = false

    func validate() throws {
        try validateCombination()
        if let limit {
            try require((1...1_000_000_000).contains(limit), "--limit must be between 1 and 1000000000")
            try require(
                (1...limit).contains(permits ?? 1), "--permits must be between 1 and --limit, which is \(limit)")
        }
        if let bytes = metadata?.utf8.count {
            try require(bytes <= 1024, "--metadata has \(bytes) bytes, but the limit is 1024")
        }
        if let oncePer {
            let periods = Duration.seconds(1)...Duration.seconds(366 * 86_400)
            try require(periods.contains(oncePer), "--once-per must be between 1s and 366d")
        }
        try require(occurrence ?? 0 >= 0, "--occurrence must be milliseconds since 1970")
    }

    private func validateCombination() throws {
        let flags: [(name: String, isGiven: Bool)] = [
            ("--shared", shared), ("--limit", limit != nil), (fair ? "--fair" : "--metadata", fair || metadata != nil),
            ("--once-per", oncePer != nil), ("--occurrence", occurrence != nil), ("--resume", resume),
            // The other modes are exclusive anyway, so `--exclusive` does not conflict with them.
            ("--exclusive", exclusive && (shared || limit != nil)),
        ]
        let given = flags.filter(\.isGiven).map(\.name)
        try require(given.count <= 1, "\(given.prefix(2).joined(separator: " and ")) cannot be combined")
        try require(permits == nil || limit != nil, "--permits needs --limit")
        try require(offset == nil || oncePer != nil, "--offset needs --once-per")
        try require(!untilDone || schedule != nil, "--until-done needs --once-per or --occurrence")
    }

    private func require(_ condition: Bool, _ sentence: String) throws {
        guard condition else { throw ValidationError(sentence) }
    }

    /// A process that stands by to take over must wait longer than the holder runs.
    var defaultWait: Duration {
        let year = Duration.seconds(365 * 86_400)
        if untilDone { return min(oncePer ?? .seconds(86_400), year) }
        return metadata == nil ? .seconds(30) : year
    }

    var share: LockShare { LockShare(permits: permits ?? 1, limit: shared ? nil : limit ?? 1) }

    func resolve(on nodes: NodeSet, wait: Duration) throws -> RunMode {
        if resume { return .resume(try DetachedLock.handleFromEnvironment(), wait: wait) }
        if let schedule {
            return .once(PeriodicRun(schedule, guarantee: untilDone ? .untilDone : .atMostOnce, wait: wait))
        }
        if let limit {
            try require(
                limit == 1 || nodes.urls.count == 1,
                "--limit above 1 is unsafe under Redlock, because holders with different majorities could "
                    + "together exceed the limit; use a single --node, Sentinel or a Cluster")
            return .lock(.permits(permits ?? 1, of: limit))
        }
        if let metadata { return .lock(.leader(metadata: metadata)) }
        if shared { return .lock(.shared) }
        return .lock(fair ? .fair : .exclusive)
    }

    private var schedule: PeriodicRun.Schedule? {
        if let oncePer { return .every(oncePer, offset: offset ?? .zero) }
        return occurrence.map { .occurrence($0) }
    }
}

/// Refuses a capital M, because in a period it could well mean months.
private func period(_ text: String) throws -> Duration {
    guard !text.lowercased().contains("mo"), !text.contains(#/M(?![A-Za-z])/#) else {
        throw ValidationError(
            "months are not supported, and minutes are written with a lowercase m; for a monthly job, use "
                + "--occurrence (see `docs/programs/redislock.md#a-monthly-job`)")
    }
    return try duration(text)
}

/// In `"$(date +%s)000"`, a `date` that fails leaves only the zeros.
private func instant(_ text: String) throws -> Int64 {
    guard let instant = Int64(text) else { throw ValidationError("write a whole number of milliseconds since 1970") }
    guard instant != 0 || !text.hasSuffix("000") else {
        throw ValidationError("the time before the zeros is missing; check the command that computes it, such as date")
    }
    return instant
}
