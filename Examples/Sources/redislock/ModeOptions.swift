import ArgumentParser
import RedisLocks
import RedislockKit

/// Who may run together, in which order, and how often. The library's limits are checked here to be told in terms of flags.
struct ModeOptions: ParsableArguments {
    @Flag(name: [.customShort("x"), .long], help: "Hold the lock alone. This is the default.")
    var exclusive = false

    @Flag(name: .shortAndLong, help: "Hold it together with other readers, and never with an exclusive holder.")
    var shared = false

    @Option(help: ArgumentHelp("A semaphore with so many permits. Not under Redlock.", valueName: "n"))
    var limit: Int?

    @Option(help: ArgumentHelp("How many permits of --limit this command takes; default 1.", valueName: "n"))
    var permits: Int?

    @Flag(help: "Hold it alone, in order of arrival. -v shows the position in the queue.")
    var fair = false

    @Option(
        help: ArgumentHelp(
            "Stand for election: redislock leader shows this text of the holder, up to 1024 bytes.",
            discussion: "Implies --fair. The default of --wait is then a year.", valueName: "text"))
    var metadata: String?

    @Option(
        help: ArgumentHelp(
            "Run only if nobody has in this period: 1s to 366d. Otherwise it is a conflict.",
            discussion: "Periods are counted from 1970 by this machine's clock: those of 24h begin at 00:00 UTC.",
            valueName: "duration"),
        transform: period)
    var oncePer: Duration?

    @Option(
        help: ArgumentHelp(
            "Lets the periods begin so much later. Choose it so that the job starts in the middle of one.",
            valueName: "duration"),
        transform: duration)
    var offset: Duration?

    @Option(
        help: ArgumentHelp(
            "Run only if nobody has for this instant, in Unix milliseconds, or for a later one.", valueName: "ms"))
    var occurrence: Int64?

    @Flag(
        help: ArgumentHelp(
            "Count a run only when it ends with status 0, not when it starts. After a failure, one who waits takes over.",
            discussion: "The default of --wait is then the period, or a day with --occurrence."))
    var untilDone = false

    func validate() throws {
        try validateCombination()
        if let limit {
            try require((1...1_000_000_000).contains(limit), "--limit must be between 1 and 1000000000")
            try require(
                (1...limit).contains(permits ?? 1), "--permits must be between 1 and --limit, which is \(limit)")
        }
        if let bytes = metadata?.utf8.count {
            try require(bytes <= 1024, "--metadata has \(bytes) bytes, and may have 1024 at most")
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
            ("--once-per", oncePer != nil), ("--occurrence", occurrence != nil),
            // The other modes are exclusive.
            ("--exclusive", exclusive && (shared || limit != nil)),
        ]
        let given = flags.filter(\.isGiven).map(\.name)
        try require(given.count <= 1, "\(given.prefix(2).joined(separator: " and ")) exclude each other")
        try require(permits == nil || limit != nil, "--permits needs --limit")
        try require(offset == nil || oncePer != nil, "--offset needs --once-per")
        try require(!untilDone || schedule != nil, "--until-done needs --once-per or --occurrence")
    }

    private func require(_ condition: Bool, _ sentence: String) throws {
        guard condition else { throw ValidationError(sentence) }
    }

    /// Whoever stands by to take over must outlast the holder.
    var defaultWait: Duration {
        let year = Duration.seconds(365 * 86_400)
        if untilDone { return min(oncePer ?? .seconds(86_400), year) }
        return metadata == nil ? .seconds(30) : year
    }

    func resolve(on nodes: NodeSet, wait: Duration) throws -> RunMode {
        if let schedule {
            return .once(PeriodicRun(schedule, guarantee: untilDone ? .untilDone : .atMostOnce, wait: wait))
        }
        if let limit {
            try require(
                limit == 1 || nodes.urls.count == 1,
                "--limit above 1 is unsound under Redlock, where holders with different majorities may together exceed "
                    + "it: use one --node, Sentinels or a Cluster")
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

/// A period is the one duration in which a capital M may well mean months.
private func period(_ text: String) throws -> Duration {
    guard !text.lowercased().contains("mo"), !text.contains(#/M(?![A-Za-z])/#) else {
        throw ValidationError(
            "write m for minutes; for a monthly job use --occurrence, as `docs/redislock.md#a-monthly-job` shows")
    }
    return try duration(text)
}
