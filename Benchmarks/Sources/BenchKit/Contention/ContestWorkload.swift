import RedisLocks

/// Many want one name: in one process, where a lease is passed on without a round trip, and in several.
struct ContestWorkload: Sendable {
    var name: String
    var title: String
    /// 1: tasks of this process, with a row for each without hand-off.
    var processes: Int
    /// Tasks of each process; a row for each.
    var workers: [Int]
    var holdMicroseconds = 0
    var nodes: [Int]

    static let all = [
        ContestWorkload(
            name: "hand-off", title: "32 tasks of one process, one name", processes: 1, workers: [32], nodes: [1, 5]),
        ContestWorkload(
            name: "many-processes", title: "8 processes with 4 tasks each, one name", processes: 8, workers: [4],
            nodes: [1, 5]),
        ContestWorkload(
            name: "contention", title: "8 processes, one name, held for 2 ms", processes: 8, workers: [1, 4],
            holdMicroseconds: 2_000, nodes: [1]),
    ]

    var workload: Workload { Workload(name: name, title: title, nodes: nodes.max() ?? 1) { try await run($0) } }

    func run(_ context: Context) async throws -> Outcome {
        var outcome = Outcome()
        for count in nodes {
            guard let servers = count == 1 ? context.servers(1, for: name) : context.quorum(for: name) else { continue }
            for tasks in workers {
                outcome.rows += try await OpenedLibrary.with(servers) {
                    try await measure(context, servers, $0, tasks: tasks)
                }
            }
        }
        return outcome
    }

    private func measure(
        _ context: Context, _ servers: Servers, _ library: OpenedLibrary, tasks: Int
    ) async throws -> [ResultRow] {
        let lock = "\(context.mark):\(name)"
        var off = RedisLocks.Configuration.benchmark.guarded(if: servers.isPrivate)
        off.handOff = .off
        let urls = servers.endpoints.map(\.url)
        let alone = try RedisLocks(urls.count == 1 ? .node(urls[0]) : .redlock(urls), configuration: off)
        let contests = try await contests(for: lock, on: servers, library, without: alone, tasks: tasks)
        let raw = try RawContender(
            "raw, one after the other", nodes: servers.endpoints,
            commands: library.commands,
            settings: .init(prefix: "\(lock):raw:", names: 1))
        let rounds = try Rounds(context, on: servers)
        let all: [any Contender] = contests + (holdMicroseconds > 0 ? [] : [raw])
        let samples: [[Sample]]
        do {
            samples = try await rounds.run(all) { context.progress.step(name, $0) }
        } catch {
            for contest in contests { await contest.close() }
            await alone.shutdown()
            throw error
        }
        for contest in contests { await contest.close() }
        await alone.shutdown()
        let serial = samples.dropFirst(contests.count).first ?? []
        return zip(all, samples).map { contender, samples in
            // A lease that is passed on is no pair, so there is no ratio of pairs to the raw loop: `add` compares changes of owner.
            var row = ResultRow.of(
                contender, in: name, nodes: servers.endpoints.count,
                workers: contender === raw ? 1 : processes * tasks, samples: samples, raw: nil, plain: nil)
            row.impl += workers.count > 1 && contender.name.hasPrefix("library") ? ", \(tasks) task(s) each" : ""
            if let contest = contender as? any ContestContender {
                add(contest.histories.dropFirst(), beside: serial, to: &row)
            }
            return row
        }
    }

    /// - Parameter alone: a client without hand-off.
    private func contests(
        for lock: String, on servers: Servers, _ library: OpenedLibrary, without alone: RedisLocks, tasks: Int
    ) async throws -> [any ContestContender] {
        let verbs = library.contestVerbs
        guard processes > 1 else {
            return [
                ("library", Contest(name: lock, workers: tasks), library.locks),
                ("library, withLock", Contest(name: lock, workers: tasks, hasBody: true), library.locks),
                ("library, no hand-off", Contest(name: lock, workers: tasks), alone),
            ].map { LocalContest($0, $1, on: $2, verbs: verbs) }
        }
        let ours = try await onThread {
            try ProcessContest(
                "library", lock: lock, processes: processes, workers: tasks, holdMicroseconds: holdMicroseconds,
                servers: servers, verbs: verbs)
        }
        return [ours]
    }

    func add(_ histories: ArraySlice<HoldHistory>, beside serial: [Sample], to row: inout ResultRow) {
        let changes = histories.map(\.changesPerSecond.worker)
        row.set("owner_changes_per_s", to: Spread(changes))
        if processes > 1 {
            row.set("process_changes_per_s", to: Spread(histories.map(\.changesPerSecond.process)))
            row.set("least_share", to: Spread(histories.map { $0.leastShare(processes: processes) }))
        }
        if holdMicroseconds > 0 {
            // Holds would flatter: a task that takes the name again and again serves nobody who waits.
            row.set("share_of_ideal", to: Spread(changes.map(shareOfIdeal)))
            row.set(
                "holds_to_ideal", to: Spread(histories.map { shareOfIdeal(Double($0.count) / max($0.seconds, 1e-9)) }))
        } else {
            row.set("owner_changes_to_raw", to: Spread.ratio(of: changes, to: serial.map(\.perSecond)))
        }
    }

    /// Of holds that follow each other with nothing in between.
    private func shareOfIdeal(_ perSecond: Double) -> Double { perSecond * Double(holdMicroseconds) / 1e6 }
}
