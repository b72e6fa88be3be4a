import RedisLocks

/// `redislock demo`: a narrated demonstration of contention for a lock.
package final class Demo: Sendable {
    package enum Nodes: Sendable {
        /// The user's servers, which the demo never kills or restarts.
        case given(NodeSet)
        /// The number of private servers, 3 to 9, that the demo starts, kills and restarts.
        case started(Int)
    }

    private let nodes: Nodes
    private let duration: Duration
    private let interrupts: AsyncStream<Int32>
    private let inbox: AsyncStream<Int32>.Continuation

    private var isLong: Bool { duration >= .seconds(30) }

    package init(_ nodes: Nodes, duration: Duration) {
        self.nodes = nodes
        self.duration = duration
        (interrupts, inbox) = AsyncStream.makeStream()
    }

    /// Ends the demo early. You can call it from any thread.
    package func interrupt(_ signal: Int32) {
        inbox.yield(signal)
    }

    /// Runs the whole demo. Returns the exit status and an optional message for stderr.
    package func run() async -> OneShot.Answer {
        do {
            switch nodes {
            case .given(let nodes): return try await playOnGivenNodes(nodes)
            case .started(let count):
                return try await PrivateServers.with(count) { try await self.playOnPrivateServers($0) }
            }
        } catch let failure as Failure {
            return (failure.status, failure.sentence)
        } catch let error as LockError {
            let failure = Failure(error)
            return (failure.status, failure.sentence)
        } catch {
            return (.software, Failure(.software, "\(error)").sentence)
        }
    }

    private func playOnGivenNodes(_ nodes: NodeSet) async throws -> OneShot.Answer {
        let ttl = min(isLong ? .seconds(3) : .seconds(2), nodes.maximumTTL)
        let stage = DemoStage(nodes: nodes, ttl: ttl, isLong: isLong, folder: try Files.makeTemporaryFolder())
        defer { stage.ledger.remove() }
        // Report problems now that would block every contestant, such as a bad password, a node that is down, or a
        // quarantine.
        try await stage.withClient { locks in
            try await locks.connect()
            // Use the maximum ttl, because a longer lease gives a slow node more time to answer.
            try await locks.acquire(stage.key, ttl: nodes.maximumTTL, wait: .upTo(.zero)).release()
        }
        return await play(stage, scenes: nil)
    }

    private func playOnPrivateServers(_ servers: PrivateServers) async throws -> OneShot.Answer {
        var nodes = NodeSet(await servers.servers.map(\.url))
        // The quarantine lasts a little longer than the maximum ttl, so keep that short enough to watch it end.
        nodes.maximumTTL = isLong ? .seconds(3) : .seconds(2)
        let folder = servers.folder + "/ledger"
        try Files.makeFolder(folder)
        let stage = DemoStage(nodes: nodes, ttl: nodes.maximumTTL, isLong: isLong, folder: folder)
        stage.narrator.heading("\(nodes.urls.count) private Redis servers, which are independent masters")
        for server in await servers.servers {
            stage.narrator.text("  node \(server.number)  \(server.url)  process \(server.process)")
        }
        stage.narrator.text("The demo initializes them (redislock init), because new servers would not vote yet.")
        try await stage.withClient { locks in
            let report = InitReport(nodes: try await locks.initializeNodes().map { .init($0) })
            guard report.exitStatus == .success else { throw Failure(.software, report.text) }
        }
        return await play(stage, scenes: NodeScenes(stage: stage, servers: servers))
    }

    private func play(_ stage: DemoStage, scenes: NodeScenes?) async -> OneShot.Answer {
        introduce(stage)
        if let signal = await perform(stage, scenes) {
            return (.signalled(signal), "interrupted by signal \(signal)")
        }
        return summarize(stage)
    }

    private func introduce(_ stage: DemoStage) {
        let narrator = stage.narrator
        narrator.heading("One lock, several contestants, about \(duration.forPeople)")
        narrator.text(
            "Each takes the lock \(stage.key), reads a number from a file, waits, and writes it back plus one.")
        narrator.text(
            "ann, ben and cho are tasks with their own connections. dan and eve are processes (redislock run).")
        narrator.text(
            "A lease lasts \(stage.ttl.forPeople) and is renewed while its holder runs. Each grant has a "
                + "greater fencing token than the last."
        )
        narrator.heading("Contention: the contestants wait for the lock and take turns")
    }

    /// Returns the signal that interrupted the demo, if any.
    private func perform(_ stage: DemoStage, _ scenes: NodeScenes?) async -> Int32? {
        await withTaskGroup(of: Int32?.self) { group in
            for name in ["ann", "ben", "cho"] {
                group.addTask { await self.tell(stage, name) { try await stage.contestant(name) } }
            }
            group.addTask { await self.tell(stage, "dan") { try await stage.contestantProcess("dan") } }
            group.addTask { await self.tell(stage, "director") { try await self.direct(stage, scenes) } }
            group.addTask {
                for await signal in self.interrupts { return signal }
                return nil
            }
            // Five of the six tasks end by themselves; the last one waits for a signal that may never come.
            for _ in 0..<5 {
                if let answer = await group.next(), let signal = answer {
                    group.cancelAll()
                    return signal
                }
            }
            group.cancelAll()
            return nil
        }
    }

    private func tell(_ stage: DemoStage, _ name: String, _ part: () async throws -> Void) async -> Int32? {
        do {
            try await part()
        } catch {
            if !Task.isCancelled { stage.narrator.say(name, "\(error)") }
        }
        return nil
    }

    private typealias Scene = (title: String, play: () async throws -> Void)

    /// Plays the failure scenes in order, spread over the demo's duration, and then ends the demo.
    private func direct(_ stage: DemoStage, _ scenes: NodeScenes?) async throws {
        defer { stage.isOver.set() }
        let narrator = stage.narrator
        var acts: [[Scene]] = [
            [
                (
                    "A holder freezes: its lease expires, and its late write is refused",
                    { try await stage.frozenProcess("eve") }
                )
            ],
            [
                (
                    "The lock is broken by an operator: the holder stops, and the next gets a greater token",
                    { try await stage.brokenHolder("fay") }
                )
            ],
        ]
        if let scenes {
            acts += [
                [
                    (
                        "A node dies while the lock is held: the other nodes are still a majority",
                        { try await scenes.minorityDies("flo") }
                    )
                ],
                [
                    (
                        "Most nodes die: the holder stops in time, and nobody else gets the lock",
                        { try await scenes.majorityDies("hal") }
                    ),
                    (
                        "The nodes restart empty, and do not vote until the locks they lost have expired",
                        { try await scenes.nodesComeBack() }
                    ),
                ],
            ]
        }
        for (index, act) in acts.enumerated() {
            let start = duration * (index + 1) / (acts.count + 2)
            try await Task.sleep(for: max(Duration.zero, start - narrator.elapsed), clock: .continuous)
            for scene in act {
                narrator.heading(scene.title)
                do {
                    try await scene.play()
                } catch  where !Task.isCancelled {
                    narrator.failed(error)
                }
            }
        }
        try await Task.sleep(for: max(Duration.zero, duration - narrator.elapsed), clock: .continuous)
    }

    private func summarize(_ stage: DemoStage) -> OneShot.Answer {
        let narrator = stage.narrator
        let (counts, tokens, number) = (narrator.counts, stage.ledger.tokens, stage.ledger.number)
        let isIncreasing = zip(tokens, tokens.dropFirst()).allSatisfy { $0 < $1 }
        let lost = counts.accepted - number
        narrator.heading("Summary after \(narrator.elapsed.forPeople)")
        narrator.text("  grants         \(tokens.count)")
        narrator.text("  tokens         \(isIncreasing ? "strictly increasing" : "NOT strictly increasing")")
        narrator.text("  the number     \(number) after \(counts.accepted) accepted updates")
        narrator.text("  lost updates   \(lost)")
        narrator.text("  late writes    \(counts.refused) refused by the fencing token")
        narrator.text("  leases lost    \(counts.lost), each noticed by its holder")
        if counts.nodesKilled > 0 {
            narrator.text("  nodes killed   \(counts.nodesKilled), and back without their data")
        }
        guard isIncreasing, lost == 0, !counts.isBroken else {
            return (ExitStatus(code: 1), "a guarantee of the lock was violated; see the output above")
        }
        guard counts.failures == 0 else {
            return (ExitStatus(code: 1), "some scenes of the demo failed; see the output above")
        }
        return (.success, nil)
    }
}
