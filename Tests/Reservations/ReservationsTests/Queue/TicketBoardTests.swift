import Foundation
import ReservationStoreConformance
import ReservationsSupport
import Synchronization
import TestSupport
import Testing

@testable import Reservations

@Suite("The board of those who wait in a line", .timeLimit(.minutes(5)))
struct TicketBoardTests {
    private static let name = RequestName(caller: "ann", key: "k")
    private static let refusal = BatchOutcome.Verdict(name, .skipped)

    private func openBoard() throws -> TicketBoard {
        let board = TicketBoard(partitions: 1)
        _ = try #require(board.open())
        return board
    }

    /// The last thing that is told.
    private func last(_ news: AsyncStream<TicketNews>) async -> TicketNews? {
        var last: TicketNews?
        for await item in news { last = item }
        return last
    }

    @Test("What was decided of an earlier request is not told to one that came again with the same key")
    func earlierDecision() async throws {
        let board = try openBoard()
        let early = board.observe(Self.name, partition: 0, number: 5, wanted: nil, isNew: true)
        // Decided, and sent again before that was told here.
        let late = board.observe(Self.name, partition: 0, number: 9, wanted: nil, isNew: true)
        board.settle([Self.refusal], in: 0, served: 5)
        board.settle(Self.name, in: 0, number: 5, .decided(.skipped))
        #expect(board.observers(of: Self.name) == 2, "both wait for the later one")
        board.settle([Self.refusal], in: 0, served: 9)
        for news in [early, late] {
            guard case .decided(.skipped) = await last(news) else {
                Issue.record("No decision was told.")
                return
            }
        }
    }

    @Test("Those who come and go while a line stands still take no memory")
    func comingAndGoing() async throws {
        let board = try openBoard()
        for number in 1...10_000 as ClosedRange<Int64> {
            // The stream ends at once: nobody keeps it.
            _ = board.observe(Self.name, partition: 0, number: number, wanted: nil, isNew: true)
        }
        #expect(board.present(in: 0) == [])
        #expect(board.turns(in: 0) < 1_000)
    }

    @Test("Whatever is announced, nothing ends the process, and requests are accepted")
    func nonsense() async throws {
        let board = try openBoard()
        let numbers: [Int64] = [.min, -1, 0, 1, .max]
        for number in numbers { _ = board.observe(Self.name, partition: 0, number: number, wanted: nil, isNew: true) }
        for round in 1...30 {
            for served in numbers {
                for (decided, took) in [(Int.min, .zero), (round, Duration.seconds(Int64.max)), (.max, .seconds(1))] {
                    board.note(QueueProgress(served: served, decided: decided, took: took), of: 0)
                }
            }
            for number in numbers { #expect(board.standing(of: number, in: 0).position >= 1) }
        }
        #expect(board.serviceTime(in: 0) != nil)
        try await withQueueRig { rig, _ in
            try await rig.store.stock(.counted("shirt"), 1)
            // So fast that a line of any length would do.
            for partition in 0..<2 {
                for served in 1...30 {
                    let progress = QueueProgress(served: 0, decided: 100_000_000_000 + served, took: .microseconds(1))
                    rig.line.board.note(progress, of: partition)
                }
            }
            #expect(try await rig.outcome(of: "ann") == "held")
        }
    }

    @Test("A line that was slow for a while, or was said to be, is not closed for good to all but one")
    func slowForAWhile() async throws {
        let gate = Gate()
        let store = ProbedQueueStore(InMemoryReservationStore(), closedBy: gate)
        try await withQueueRig(store: store, { ($0.partitions, $0.maximumWait) = (1, .seconds(600)) }) { rig, _ in
            defer { gate.open() }
            try await rig.store.stock(.counted("shirt"), 99)
            for decided in 8..<29 {
                rig.line.board.note(QueueProgress(served: 0, decided: decided, took: .seconds(3_600)), of: 0)
            }
            let before = try #require(rig.line.board.serviceTime(in: 0))
            #expect(before * 8 > rig.line.configuration.maximumWait, "so slow that fewer would fit")
            let tickets = try await rig.submit(16)
            let error = await #expect(throws: ReservationError.self) { _ = try await rig.submit("late") }
            #expect(error?.code == .queueFull(waiting: 16))
            gate.open()
            #expect(await QueueRig.outcomes(tickets) == Array(repeating: "held", count: 16))
            try await waitUntil("it is learned that the line is faster") {
                rig.line.board.serviceTime(in: 0).map { $0 < before } ?? false
            }
        }
    }

    @Test("A waiter that is cancelled while standings are told is removed, and blocks nobody")
    func cancelledWhileTold() async throws {
        for _ in 0..<20 {
            let board = try openBoard()
            let names = (0..<200).map { RequestName(caller: "caller \($0)", key: "k") }
            let waiting = names.enumerated().map { index, name in
                Task {
                    for await _ in board.observe(
                        name, partition: 0, number: Int64(index + 100), wanted: nil, isNew: true)
                    {}
                }
            }
            try await waitUntil("all wait") { board.present(in: 0).count == names.count }
            let ended = Mutex(0)
            // Threads of their own: if one waits for the other, the test goes on and says so.
            Thread.detachNewThread {
                for served in 1...50 {
                    board.note(served: [Int64(served)])
                    board.tellStandings(in: 0, interval: .zero)
                }
                ended.withLock { $0 += 1 }
            }
            Thread.detachNewThread {
                for task in waiting { task.cancel() }
                ended.withLock { $0 += 1 }
            }
            try await waitUntil("both are through") { ended.withLock { $0 } == 2 }
            for task in waiting { await task.value }
            #expect(board.present(in: 0).isEmpty)
        }
    }

    @Test("A decision is what is heard last, however the line moves meanwhile")
    func decisionAndStanding() async throws {
        for _ in 0..<200 {
            let board = try openBoard()
            let names = (0..<50).map { RequestName(caller: "caller \($0)", key: "k") }
            let streams = names.enumerated().map { index, name in
                board.observe(name, partition: 0, number: Int64(index + 1), wanted: nil, isNew: true)
            }
            await withTaskGroup(of: Void.self) { group in
                group.addTask {
                    for served in 1...20 {
                        board.note(served: [Int64(served)])
                        board.tellStandings(in: 0, interval: .zero)
                    }
                }
                group.addTask { board.settle(names.map { .init($0, .skipped) }, in: 0, served: 50) }
            }
            for news in streams {
                guard case .decided(.skipped) = await last(news) else {
                    Issue.record("A decision was lost.")
                    return
                }
            }
        }
    }
}
