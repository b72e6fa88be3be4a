/// Compares the fair lock with the plain one for few and many clients, and measures what a long queue costs the server.
struct FairnessWorkload {
    private struct Situation {
        let clients: Int
        var isFair: Bool = false
        var hold: Duration = ContentionWorkload.hold
        var arrivesOnce: Bool = false
        var nodes: Int = 1

        var mode: String { isFair ? "fair" : "plain" }
        var isCharted: Bool { hold == ContentionWorkload.hold && !arrivesOnce && nodes == 1 }

        var title: String {
            var parts: [String] = [mode, "\(clients) processes"]
            if hold != ContentionWorkload.hold { parts.append("hold of \((hold / .milliseconds(1)).plain) ms") }
            if arrivesOnce { parts.append("arriving once") }
            if nodes > 1 { parts.append("\(nodes) nodes") }
            return parts.joined(separator: ", ")
        }
    }

    private struct Entry {
        let situation: Situation
        let build: Int
        let contest: ClientContest
    }

    static let name = "fairness"
    static let workload: Workload = makeWorkload(name, title: "The fair lock beside the plain one", manyClients: nil)
    /// It is a workload of its own, because each of its rounds takes minutes.
    static let thousandClients: Workload = makeWorkload(
        "fairness-1000", title: "The fair lock beside the plain one, with 1,000 clients", manyClients: 1_000)

    private static func makeWorkload(_ selector: String, title: String, manyClients: Int?) -> Workload {
        Workload(
            name: selector, title: title, nodes: 3, isDefault: false, isPrivateOnly: true, isComparable: true,
            delays: [.microseconds(300)]
        ) { context in
            guard let near = context.servers(3, for: name), let single = near.first(1) else { return Outcome() }
            // This ends the quarantine of the new nodes.
            try await OpenedLibrary.with(near) { _ in }
            return try await OpenedLibrary.with(single) { library in
                let own = FairnessWorkload(
                    context: context, near: near, single: single, library: library, manyClients: manyClients)
                let contests = try await near.further(by: ContentionWorkload.further) {
                    try await own.contests(far: $0)
                }
                guard manyClients == nil else { return Outcome(rows: contests) }
                return Outcome(rows: contests + (try await own.queues()))
            }
        }
    }

    let context: Context
    let near: Servers
    let single: Servers
    let library: OpenedLibrary
    /// If set, only this number of clients is measured beside the few.
    let manyClients: Int?

    /// The number of clients with which larger numbers are compared.
    private var few: Int { context.options.isQuick ? 2 : 8 }

    private var situations: [Situation] {
        var counts: [Int] = [2, 4]
        if !context.options.isQuick { counts = manyClients.map { [few, $0] } ?? [2, 8, 32, 128, 256] }
        let charted: [Situation] = [true, false].flatMap { isFair in
            counts.map { Situation(clients: $0, isFair: isFair) }
        }
        if manyClients != nil { return charted }
        if context.options.isQuick { return charted + [Situation(clients: 16, arrivesOnce: true, nodes: 3)] }
        return charted + [2, 8, 32].map { Situation(clients: $0, hold: .zero) } + [
            Situation(clients: 128, arrivesOnce: true), Situation(clients: 128, hold: .milliseconds(50)),
            Situation(clients: 128, nodes: 3),
        ]
    }

    /// All situations take turns in the same rounds, so that many clients can be compared with few.
    private func contests(far: Servers) async throws -> [ResultRow] {
        let seconds = context.options.seconds * (context.options.isQuick ? 1 : 2)
        let distance = try await RoundTrip(to: far)
        let entries: [Entry] = situations.flatMap { self.entries(for: $0, far: far) }
        let samples: [[Sample]] = try await run(entries.map(\.contest), on: near, seconds: seconds)
        let speeds = samples.map { $0.map(\.perSecond) }
        return entries.enumerated().map { index, entry in
            var row: ResultRow = row(of: entry, samples: samples[index], distance: distance)
            if !entry.situation.arrivesOnce { row.extra["round_s"] = entry.contest.length(ofRun: seconds) }
            let fewer: Int? = entries.firstIndex {
                $0.build == entry.build && $0.situation.mode == entry.situation.mode && $0.situation.clients == few
            }
            if let fewer, entry.situation.isCharted, entry.situation.clients > few {
                row.set("ratio_to_fewer_processes", to: Spread.ratio(of: speeds[index], to: speeds[fewer]))
            }
            if entries.dropFirst(index + 1).first?.build == 1 {
                row.set("ratio_to_against", to: Spread.ratio(of: speeds[index], to: speeds[index + 1]))
            }
            return row
        }
    }

    private func entries(for situation: Situation, far: Servers) -> [Entry] {
        guard let near = near.first(situation.nodes), let far = far.first(situation.nodes) else { return [] }
        // Only the plain lock is compared with other commits.
        let builds: [Build] = situation.isFair ? RunOptions().builds : context.options.builds
        return builds.enumerated().map { index, build in
            let title: String = "\(build.name), \(situation.title)"
            let contest: Contest = Contest(
                name: "\(context.mark):\(title)", workers: situation.clients, hold: situation.hold,
                isFair: situation.isFair, arrivesOnce: situation.arrivesOnce)
            let clients: ClientContest = ClientContest(
                title, contest, near: near, far: far, program: build.program, verbs: library.contestVerbs)
            return Entry(situation: situation, build: index, contest: clients)
        }
    }

    private func row(of entry: Entry, samples: [Sample], distance: RoundTrip) -> ResultRow {
        let situation: Situation = entry.situation
        let histories: ArraySlice<HoldHistory> = entry.contest.histories.dropFirst()
        let total: Sample = Sample.merged(samples)
        var row: ResultRow = ResultRow.of(
            entry.contest, in: Self.name, nodes: situation.nodes, workers: situation.clients, samples: samples,
            raw: nil, plain: nil)
        if situation.isCharted {
            ContentionWorkload.add(histories, far: distance, to: &row)
        } else {
            row.add(histories, processes: situation.clients)
        }
        row.extra["longest_wait_in_queue_rounds"] = histories.map { $0.longestWait(inRoundsOf: situation.clients) }
            .max()
        row.extra["most_holds_in_a_wait"] = histories.map { Double($0.mostHoldsInAWait) }.max()
        row.extra["scripts_per_hold"] = total.server.map {
            Double($0.sent(["evalsha", "eval"])) / Double(total.operations)
        }
        if situation.isCharted, entry.build == 0 {
            row.point = ResultRow.Point(curve: situation.mode, axis: "clients", x: Double(situation.clients))
        }
        return row
    }

    private func queues() async throws -> [ResultRow] {
        var queues: [StandingQueue] = []
        // Together, the queues stay within a client's limit of 10,000 waiting tasks.
        for length in [10, context.options.isQuick ? 100 : 9_900] {
            context.progress.step(Self.name, "\(length) tasks line up")
            queues.append(try await StandingQueue(length, for: "\(context.mark):\(Self.name):\(length)", on: library))
        }
        // The rounds must end before the tickets are refreshed, or the server would count those scripts too.
        let samples = try await run(queues, on: single, seconds: min(context.options.seconds, 0.3))
        return zip(queues, samples).map { queue, samples in
            var row = ResultRow.of(
                queue, in: Self.name, nodes: 1, workers: queue.length, samples: samples, raw: nil, plain: nil)
            // The harness sets the pace, and only the server's side is measured.
            (row.opsPerSecond, row.clientMicrosecondsPerOp) = (nil, nil)
            row.extra["script_us_per_hold"] = row.serverMicrosecondsPerOp
            return row
        }
    }

    private func run(_ contenders: [any Contender], on servers: Servers, seconds: Double) async throws -> [[Sample]] {
        try await Rounds(context, on: servers, seconds: seconds).run(contenders) {
            context.progress.step(Self.name, $0)
        }
    }
}
