import RedisLocks

/// Many tasks compete for one name and release it at once. They run in one process, where hand-off needs no round trip,
/// or in several.
struct ContestWorkload: Sendable {
    var name: String
    var title: String
    /// With 1, the tasks run in this process, and are also measured without hand-off.
    var processes: Int
    /// The number of tasks in each process.
    var tasks: Int

    static let all = [
        ContestWorkload(name: "hand-off", title: "32 tasks of one process, one name", processes: 1, tasks: 32),
        ContestWorkload(
            name: "many-processes", title: "8 processes with 4 tasks each, one name", processes: 8, tasks: 4),
    ]

    var workload: Workload {
        Workload(name: name, title: title, nodes: 5, isComparable: true) { context in
            var outcome = Outcome()
            for case let servers? in [context.servers(1, for: name), context.quorum(for: name)] {
                outcome.rows += try await OpenedLibrary.with(servers) { try await run(context, servers, $0) }
            }
            return outcome
        }
    }

    private func run(_ context: Context, _ servers: Servers, _ library: OpenedLibrary) async throws -> [ResultRow] {
        let contest = Contest(name: "\(context.mark):\(name)", workers: tasks)
        let verbs = library.contestVerbs
        if processes > 1 || context.options.isComparison {
            let all = Array(repeating: servers, count: processes)
            let ours = try await context.contests("withLock", contest, on: all, verbs: verbs)
            return try await measure(ours, context, servers, library)
        }
        var off = RedisLocks.Configuration.benchmark.guarded(if: servers.isPrivate)
        off.handOff = .off
        var bare = contest
        bare.hasBody = false
        let urls = servers.endpoints.map(\.url)
        return try await RedisLocks.with(urls.count == 1 ? .node(urls[0]) : .redlock(urls), configuration: off) {
            alone in
            let contests = [
                LocalContest("library, withLock", contest, on: library.locks, verbs: verbs),
                LocalContest("library", bare, on: library.locks, verbs: verbs),
                LocalContest("library, no hand-off", bare, on: alone, verbs: verbs),
            ]
            return try await measure(contests, context, servers, library)
        }
    }

    private func measure(
        _ contests: [any ContestContender], _ context: Context, _ servers: Servers, _ library: OpenedLibrary
    ) async throws -> [ResultRow] {
        let raw = try RawContender(
            "raw, one after the other", nodes: servers.endpoints, commands: library.commands,
            settings: .init(prefix: "\(context.mark):\(name):raw:", names: 1))
        let all: [any Contender] = contests + [raw]
        let samples = try await Rounds(context, on: servers).run(all) { context.progress.step(name, $0) }
        let serial = samples[contests.count].map(\.perSecond)
        return zip(all, samples).map { contender, samples in
            // A hand-off is not a pair, so compare the changes of owner with the raw loop instead of the holds.
            var row = ResultRow.of(
                contender, in: name, nodes: servers.endpoints.count,
                workers: contender === raw ? 1 : processes * tasks, samples: samples, raw: nil, plain: nil)
            guard let histories = (contender as? any ContestContender)?.histories.dropFirst() else { return row }
            row.add(histories, processes: processes)
            row.set("owner_changes_to_raw", to: Spread.ratio(of: histories.map(\.changesPerSecond.worker), to: serial))
            return row
        }.compared(samples, in: context)
    }
}

extension ResultRow {
    /// Adds the figures about changes of owner and waits in these rounds.
    mutating func add(_ histories: ArraySlice<HoldHistory>, processes: Int) {
        set("owner_changes_per_s", to: Spread(histories.map(\.changesPerSecond.worker)))
        // Take the maximum of all rounds, because the median would hide a round in which a task starved.
        extra["longest_wait_ms"] = histories.map(\.longestWaitMilliseconds).max()
        guard processes > 1 else { return }
        set("process_changes_per_s", to: Spread(histories.map(\.changesPerSecond.process)))
        set("least_share", to: Spread(histories.map { $0.leastShare(processes: processes) }))
    }
}
