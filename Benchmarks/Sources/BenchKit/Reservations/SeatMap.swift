import Reservations
import Synchronization

/// Groups of one to four want seats side by side, until the hall is full.
struct SeatMap {
    /// How a group chooses.
    enum Choice: String, CaseIterable {
        /// Any seats that the buyers' picture of the hall shows as free.
        case click
        /// The first free seats, which all groups compete for.
        case bestAvailable = "best available"
    }

    let stage: ReservationStage
    let entrant: ReservationStage.Entrant
    private static let seatsInRow = 50

    func run() async throws -> [ResultRow] {
        var rows: [ResultRow] = []
        for choice in Choice.allCases { rows.append(try await run(choice)) }
        return rows
    }

    private func run(_ choice: Choice) async throws -> ResultRow {
        let hallRows = stage.isQuick ? 4 : 40
        let hall = "seat-map \(entrant.strategy.name) \(choice.rawValue)"
        let seats = (0..<hallRows * Self.seatsInRow).map { Bucket.seat(hall, "\($0)") }
        let field = try await Field(entrant, Dictionary(uniqueKeysWithValues: seats.map { ($0, 1) }))
        let picture = Picture(seats: seats.count, inRow: Self.seatsInRow)
        let tally = await field.closedLoop(workers: 32, seconds: 60) { buyer in
            let size = Int.random(in: 1...4)
            // A group that finds no adjacent seats leaves. The hall is full only when there is no seat at all.
            guard let first = picture.choose(size, choice) else { return picture.choose(1, choice) != nil }
            let group = (first..<first + size).map { seats[$0] }
            switch await buyer.reserve(group.map { Line($0) }) {
            case .success:
                picture.take(first..<first + size)
            case .failure(let error):
                guard case .seatUnavailable(let taken, _, _) = error.code else { return true }
                // The refusal tells the buyer which seats are taken.
                for seat in taken { if let number = Int(seat.label) { picture.take(number..<number + 1) } }
            }
            return true
        }
        var row = ResultRow.of(
            [tally], in: "seat-map", impl: "\(entrant.name), \(choice.rawValue)", workers: 32,
            faults: try await field.faults(), calls: try await bench("\(hall) bench", seats.count, beside: tally))
        let conflicts = tally.refused["seat-unavailable", default: 0]
        row.extra["conflicts_per_booking"] = Double(conflicts) / Double(max(tally.sample.operations, 1))
        row.extra["seats_taken"] = Double(seats.count { field.book.owned($0) == 1 })
        row.extra["seats"] = Double(seats.count)
        row.extra["orphans_at_90_percent"] = picture.orphans.map(Double.init)
        return row
    }

    /// pgbench sells a hall four times as large: its connections are new, and their first transactions take long.
    private func bench(_ hall: String, _ seats: Int, beside tally: Tally) async throws -> [Double]? {
        let seats = 4 * seats
        try await stage.stockBench((0..<seats).map { .seat(hall, "\($0)") }, for: entrant)
        let each = seats / ReservationStage.connections
        return try await stage.bench(entrant, .seats(hall: hall, each: each), beside: tally, count: each / 10 * 4)
    }

    /// What all buyers see of the hall. It changes only when one of them gets an answer, so others may choose seats
    /// that are gone.
    final class Picture: Sendable {
        private struct State {
            var isFree: [Bool]
            var taken = 0
            var firstFree = 0
            var orphans: Int?
        }

        private let inRow: Int
        private let state: Mutex<State>

        init(seats: Int, inRow: Int) {
            self.inRow = inRow
            state = Mutex(State(isFree: Array(repeating: true, count: seats)))
        }

        /// The number of free seats without a free neighbour when the hall became 90% full, or `nil` before that.
        var orphans: Int? { state.withLock { $0.orphans } }

        /// Returns the first of `size` adjacent free seats in one row, or `nil` if there are none.
        func choose(_ size: Int, _ choice: Choice) -> Int? {
            state.withLock { state in
                let count = state.isFree.count
                let start = choice == .click ? Int.random(in: 0..<count) : state.firstFree
                for step in 0..<count {
                    let first = (start + step) % count
                    guard first % inRow + size <= inRow else { continue }
                    if state.isFree[first..<first + size].allSatisfy({ $0 }) { return first }
                }
                return nil
            }
        }

        func take(_ seats: Range<Int>) {
            state.withLock { state in
                for seat in seats where state.isFree[seat] {
                    state.isFree[seat] = false
                    state.taken += 1
                }
                while state.firstFree < state.isFree.count - 1, !state.isFree[state.firstFree] { state.firstFree += 1 }
                if state.orphans == nil, state.taken * 10 >= state.isFree.count * 9 {
                    state.orphans = Self.orphans(in: state.isFree, inRow: inRow)
                }
            }
        }

        static func orphans(in isFree: [Bool], inRow: Int) -> Int {
            isFree.indices.count { seat in
                let hasLeft = seat % inRow > 0 && isFree[seat - 1]
                let hasRight = seat % inRow < inRow - 1 && seat + 1 < isFree.count && isFree[seat + 1]
                return isFree[seat] && !hasLeft && !hasRight
            }
        }
    }
}
