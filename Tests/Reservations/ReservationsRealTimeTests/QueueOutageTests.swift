import ReservationStoreConformance
import Reservations
import ReservationsSupport
import SuiteSupport
import Synchronization
import TestSupport
import Testing

@Suite("A queue on Redis that fails or loses its data", .timeLimit(.minutes(5)))
struct QueueOutageTests {
    private typealias Queue = StreamQueueRig

    enum Loss: CaseIterable {
        case flush, restart
    }

    /// Sends commands through one queue, and receives announcements through another.
    private struct Split: QueueWrapper {
        let inner: RedisStreamQueue
        let announced: RedisStreamQueue

        func announcements(of partition: Int) async -> AsyncStream<QueueProgress> {
            await announced.announcements(of: partition)
        }
    }

    /// Applies random faults to up to `count` of the queue's requests or replies, but not to the handshake.
    private final class Trouble: Sendable {
        private let left: Countdown
        private let generator: Mutex<SeededGenerator>

        init(_ count: Int, seed: UInt64) {
            left = Countdown(count)
            generator = Mutex(SeededGenerator(seed: seed))
        }

        var isOver: Bool { left.isOver }

        func verdict(_ verdicts: [FaultProxy.Verdict], for request: FaultProxy.Request) -> FaultProxy.Verdict {
            let commands = ["XADD", "XREAD", "XINFO", "XTRIM", "PUBLISH", "ZREM", "TIME", "ZMSCORE"]
            guard let command = request.arguments.first, commands.contains(command.uppercased()) else { return .pass }
            return generator.withLock { generator in
                guard Int.random(in: 0..<3, using: &generator) == 0, left.take() else { return .pass }
                return verdicts.randomElement(using: &generator) ?? .pass
            }
        }
    }

    @Test(
        "Every request is decided once despite duplicated commands, broken connections, and late or lost replies",
        arguments: [1, 2, 3] as [UInt64])
    func networkInRealTime(seed: UInt64) async throws {
        let (stock, buyers) = (60, 90)
        let decided = Mutex<[RequestName]>([])
        let memory = InMemoryReservationStore()
        let store = ProbedQueueStore(
            memory,
            onDecided: { outcome in
                guard case .decided(_, let verdicts) = outcome else { return }
                decided.withLock { $0 += verdicts.map(\.request) }
            })
        let requests = Trouble(30, seed: seed)
        let replies = Trouble(30, seed: seed + 100)
        try await RedisTestServer.with { server in
            try await FaultProxy.with(to: UInt16(server.port)) { proxy in
                proxy.set(.requests) { requests.verdict([.duplicate, .cut, .delay(.milliseconds(5))], for: $0) }
                proxy.set(.replies) { replies.verdict([.cut, .reset, .delay(.milliseconds(5))], for: $0) }
                let queue = Split(
                    inner: try RedisStreamQueue(proxy.url),
                    announced: try RedisStreamQueue(server.url, configuration: .patient))
                try await QueueRig.with(
                    store, queue, server,
                    {
                        $0.maximumBatch = 5
                        $0.intakeGrace = .seconds(1)
                    }
                ) { rig in
                    try await memory.stock(.counted("shirt"), stock)
                    let outcomes = await QueueRig.outcomes(try await rig.submit(buyers))
                    let counts = outcomes.reduce(into: [:]) { $0[$1, default: 0] += 1 }
                    #expect(counts == ["held": stock, "out-of-stock": buyers - stock])
                }
                await queue.inner.close()
                await queue.announced.close()
            }
        }
        let names = decided.withLock { $0 }
        #expect(names.count == buyers && Set(names).count == buyers, "A request was decided twice, or not at all.")
        #expect(try await memory.states(of: [.counted("shirt")]).map(\.held) == [stock])
        #expect(try await memory.audit(grace: .seconds(5)).isClean)
    }

    @Test("Latecomers stay behind after Redis has forgotten the queue", arguments: Loss.allCases)
    func forgottenQueueInRealTime(_ loss: Loss) async throws {
        let (first, go) = (Gate(), Gate())
        let memory = InMemoryReservationStore()
        let store = ProbedQueueStore(
            memory,
            onDecide: { _ in
                first.open()
                await go.wait()
                return nil
            })
        try await RedisTestServer.with { server in
            let queue = try RedisStreamQueue(server.url, configuration: .patient)
            try await QueueRig.with(store, queue, server, ttl: .seconds(5), { $0.maximumBatch = 5 }) { rig in
                try await memory.stock(.counted("shirt"), 30)
                var tickets = try await rig.submit(30)
                await first.wait()
                try await RedisTestServer.blocking {
                    if loss == .flush { try server.command("FLUSHALL") } else { try server.restartEmpty() }
                }
                for buyer in 30..<50 { tickets.append(try await rig.submit("buyer-\(buyer)")) }
                go.open()
                let outcomes = await QueueRig.outcomes(tickets)
                #expect(outcomes[..<30].allSatisfy { $0 == "held" })
                #expect(!outcomes[30...].contains("held"))
            }
            await queue.close()
        }
    }

    @Test("Calls to a paused server fail as unavailable instead of hanging")
    func awayInRealTime() async throws {
        try await Queue.with(timeout: .milliseconds(300)) { queue, server in
            try await queue.append(Queue.names(0..<1), to: 0)
            try server.pause()
            await #expect { try await queue.append(Queue.names(1..<2), to: 0) } throws: {
                ($0 as? QueueError)?.code == .unavailable
            }
            await #expect { try await queue.read(0, after: .start, limit: 1, wait: .milliseconds(1)) } throws: {
                ($0 as? QueueError)?.code == .unavailable
            }
            try server.resume()
            try await waitUntil("the server is back") { (try? await queue.lastPosition(of: 0)) != nil }
        }
    }

    @Test("A read that connects to a demoted master fails as unavailable, instead of reporting an empty queue")
    func lateAddressInRealTime() async throws {
        try await Queue.with(timeout: .milliseconds(300)) { queue, server in
            try Queue.demote(server)
            await #expect { try await queue.read(0, after: .start, limit: 1, wait: .milliseconds(1)) } throws: {
                ($0 as? QueueError)?.code == .unavailable
            }
        }
    }
}
