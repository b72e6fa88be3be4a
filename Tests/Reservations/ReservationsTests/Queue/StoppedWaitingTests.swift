import RedisLocks
import ReservationStoreConformance
import ReservationsSupport
import Synchronization
import TestSupport
import Testing

@testable import Reservations

/// A buyer who stops waiting must learn of a hold that was made: unknown, it would keep others out until it expires.
@Suite("A buyer who stops waiting in a line", .timeLimit(.minutes(5)))
struct StoppedWaitingTests {
    private let lines = [Line(.counted("shirt"))]

    @Test("is told of the hold that was made before")
    func decidedBefore() async throws {
        let (decided, gate) = (Gate(), Gate())
        let memory = InMemoryReservationStore()
        var faults = InMemoryReservationStore.Faults()
        faults.after = { method in
            guard method == .decide else { return nil }
            decided.open()
            await gate.wait()
            return nil
        }
        let held = faults
        try await withQueueRig(store: memory) { [lines] rig, _ in
            defer { gate.open() }
            try await memory.stock(.counted("shirt"), 5)
            memory.set(held)
            let waiting = Task {
                await stateOrError { () async throws(ReservationError) in
                    try await rig.service.reserve(lines, for: "ann")
                }
            }
            await decided.wait()
            waiting.cancel()
            #expect(await waiting.value == "held")
        }
    }

    @Test("is not told that nothing happened when the store's first answer was lost")
    func lostIntake() async throws {
        let memory = InMemoryReservationStore()
        let tries = Tally()
        var faults = InMemoryReservationStore.Faults()
        faults.before = { method in
            method == .enqueue && tries.add() > 1 ? StoreError(.unavailable, "Away.") : nil
        }
        faults.after = { method in
            method == .enqueue ? StoreError(.unavailable, "The answer was lost.", effect: .unknown) : nil
        }
        let broken = faults
        try await withQueueRig(store: memory) { [lines] rig, _ in
            try await memory.stock(.counted("shirt"), 5)
            memory.set(broken)
            let told = await stateOrError { () async throws(ReservationError) in
                try await rig.service.reserve(lines, for: "ann")
            }
            #expect(told == "outcome-unknown")
        }
    }

    @Test("because the process ends the line keeps the place: another process has the line, too")
    func lineEnds() async throws {
        let memory = InMemoryReservationStore()
        try await memory.stock(.counted("shirt"), 5)
        let told = Mutex<Task<String, Never>?>(nil)
        try await withQueueRig(store: memory, { $0.ownsPartitions = false }) { [lines] rig, _ in
            let task = Task {
                await stateOrError { () async throws(ReservationError) in
                    try await rig.service.reserve(lines, for: "ann", key: "k")
                }
            }
            told.withLock { $0 = task }
            try await waitUntil("she waits") { try await memory.lag().map(\.waiting).reduce(0, +) == 1 }
        }
        // It may be asked again, and so it is retryable.
        #expect(await told.withLock { $0 }?.value == "line-closed")
        #expect(try await memory.lag().map(\.waiting).reduce(0, +) == 1)
    }

    @Test("and comes again before that has reached the store, keeps the place")
    func comesAgainAtOnce() async throws {
        let (leaving, gate, turn) = (Gate(), Gate(), Gate())
        let memory = InMemoryReservationStore()
        let store = ProbedQueueStore(memory, closedBy: turn)
        var faults = InMemoryReservationStore.Faults()
        faults.before = { method in
            if method == .withdraw {
                leaving.open()
                await gate.wait()
            }
            return nil
        }
        let slow = faults
        try await withQueueRig(store: store) { [lines] rig, _ in
            defer {
                gate.open()
                turn.open()
            }
            try await memory.stock(.counted("shirt"), 5)
            memory.set(slow)
            let name = RequestName(caller: "ann", key: "k")
            let first = Self.ask(rig, for: lines)
            try await waitUntil("she waits") { rig.line.board.observers(of: name) == 1 }
            first.cancel()
            await leaving.wait()
            let second = Self.ask(rig, for: lines)
            try await waitUntil("she waits again") { rig.line.board.observers(of: name) == 1 }
            gate.open()
            try await waitUntil("her leaving has come to the store") { store.leavings == 1 }
            turn.open()
            #expect(await second.value == "held")
        }
    }

    /// A call of the same buyer, under the same key each time.
    private static func ask(_ rig: QueueRig, for lines: [Line]) -> Task<String, Never> {
        Task {
            await stateOrError { () async throws(ReservationError) in
                try await rig.service.reserve(lines, for: "ann", key: "k")
            }
        }
    }

    @Test("is not taken out of the line, having come back, by what an earlier call owed")
    func owedWithdrawal() {
        let (name, submissions) = (RequestName(caller: "ann", key: "k"), SubmissionTracker())
        #expect(!submissions.beginSubmission(name))
        #expect(!submissions.beginWithdrawal(name, asker: 7) { false }, "another call is entering")
        #expect(submissions.endSubmission(name, isIn: false) == 7)
        #expect(submissions.beginSubmission(name), "a new call gets an asker of its own")
        submissions.endWithdrawal(name)
        #expect(submissions.endSubmission(name, isIn: true) == nil)
        #expect(!submissions.beginSubmission(name))
    }

    @Test("while another call of the same buyer comes, which then fails, leaves nothing in the line")
    func secondCallFails() async throws {
        let (coming, gate, turn) = (Gate(), Gate(), Gate())
        let memory = InMemoryReservationStore()
        let calls = Tally()
        let store = ProbedQueueStore(
            memory,
            onDecide: { _ in
                await turn.wait()
                return nil
            },
            onEnqueue: { _ in
                guard calls.add() > 1 else { return nil }
                coming.open()
                await gate.wait()
                return StoreError(.failed, "Injected.")
            })
        try await withQueueRig(store: store) { [lines] rig, _ in
            defer {
                gate.open()
                turn.open()
            }
            try await memory.stock(.counted("shirt"), 5)
            let first = Self.ask(rig, for: lines)
            try await waitUntil("she waits") { try await waitingCount(in: memory) == 1 }
            let second = Self.ask(rig, for: lines)
            await coming.wait()
            first.cancel()
            // The second call may still get it something.
            #expect(await first.value == "outcome-unknown")
            gate.open()
            #expect(await second.value == "failed")
            try await waitUntil("nobody stands in line") { try await waitingCount(in: memory) == 0 }
            #expect(try await waitingCount(in: memory) == 0)
        }
    }
}
