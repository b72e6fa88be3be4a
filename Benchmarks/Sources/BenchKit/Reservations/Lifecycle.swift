import Reservations
import Synchronization
import TestSupport

/// Of every hundred holds, 40 are confirmed, 30 are cancelled and 30 expire. Five requests in a hundred are sent twice
/// at the same time.
struct Lifecycle {
    let stage: ReservationStage
    let entrant: ReservationStage.Entrant
    private static let hold = Duration.seconds(2)

    func run() async throws -> ResultRow {
        let names = (0..<10).map { Bucket.counted("lifecycle \(entrant.strategy.name) \($0)") }
        let capacities = Dictionary(uniqueKeysWithValues: names.map { ($0, 1_000_000) })
        let field = try await Field(entrant, capacities, minimumHold: .seconds(1))
        let ends = Ends()
        let tally = await field.closedLoop(workers: 32, seconds: stage.loopSeconds) { buyer in
            await Self.live(&buyer, Line(names.randomElement() ?? names[0]), ends)
            return true
        }
        // Sweeps until all abandoned holds are freed, or are long overdue.
        try await waitUntil("holds are over", within: .seconds(60)) {
            _ = try await field.service.sweep()
            return try await entrant.store.states(of: names).allSatisfy { $0.held == 0 }
                || ends.age > Self.hold + .seconds(20)
        }
        let stuck = try await entrant.store.states(of: names).reduce(0) { $0 + $1.held }
        field.book.isStuck(stuck)
        try await compare(ends, field)
        // Holds that pgbench leaves are ended by the next field's sweeper.
        var row = ResultRow.of(
            [tally], in: "lifecycle", impl: entrant.name, workers: 32, faults: try await field.faults(),
            calls: try await stage.bench(entrant, .lives, beside: tally))
        row.extra["stuck"] = Double(stuck)
        for (state, count) in ends.counts { row.extra["\(state)"] = Double(count) }
        row.extra["sent_twice"] = Double(ends.sentTwice)
        return row
    }

    private static func live(_ buyer: inout Buyer, _ line: Line, _ ends: Ends) async {
        let holder = Buyer.makeHolder()
        let result: Result<Reservation, ReservationError>
        if Int.random(in: 0..<100) < 5 {
            let (service, copy) = (buyer.field.service, buyer)
            // Whichever of the two identical requests arrives first, both must get the same reservation.
            async let twin = try? service.reserve([line], for: holder, ttl: hold, key: "reserve")
            result = await copy.reserve([line], for: holder, ttl: hold)
            ends.isSentTwice()
            if let other = await twin, case .success(let first) = result {
                buyer.field.book.compare(first.id, other.id)
            }
        } else {
            result = await buyer.reserve([line], for: holder, ttl: hold)
        }
        guard case .success(let reservation) = result else { return }
        switch Int.random(in: 0..<100) {
        case ..<40: await end(buyer, reservation, .confirmed, ends)
        case ..<70: await end(buyer, reservation, .cancelled, ends)
        default:
            buyer.field.book.giveUp(reservation)
            ends.write(reservation, .expired)
        }
    }

    private static func end(
        _ buyer: Buyer, _ reservation: Reservation, _ state: Reservation.State, _ ends: Ends
    ) async {
        let isDone = state == .confirmed ? await buyer.confirm(reservation) : await buyer.cancel(reservation)
        if isDone { return ends.write(reservation, state) }
        // If the machine stalls, the hold may expire before it is confirmed or cancelled. That is not a fault.
        if state == .confirmed { buyer.field.book.giveUp(reservation) }
        ends.write(reservation, .expired)
    }

    /// Compares a sample of the expected final states with those in the store.
    private func compare(_ ends: Ends, _ field: Field) async throws {
        for (reservation, state) in ends.all.shuffled().prefix(2_000) {
            let found = try await field.service.status(reservation.id, for: reservation.holder)
            if found.state != state { field.book.misses(reservation.id) }
        }
    }

    /// Records the expected final state of each reservation.
    private final class Ends: Sendable {
        private struct State {
            var all: [(Reservation, Reservation.State)] = []
            var last = ContinuousClock.now
            var sentTwice = 0
        }

        private let state = Mutex(State())

        var all: [(Reservation, Reservation.State)] { state.withLock { $0.all } }
        var age: Duration { state.withLock { ContinuousClock.now - $0.last } }
        var sentTwice: Int { state.withLock { $0.sentTwice } }
        var counts: [Reservation.State: Int] { all.reduce(into: [:]) { $0[$1.1, default: 0] += 1 } }

        func isSentTwice() { state.withLock { $0.sentTwice += 1 } }

        func write(_ reservation: Reservation, _ end: Reservation.State) {
            state.withLock { state in
                state.all.append((reservation, end))
                state.last = .now
            }
        }
    }
}
