import Foundation
import Reservations
import TestSupport
import Testing

@Suite("Choosing the best seats", .timeLimit(.minutes(5)))
struct SeatChoiceTests {
    private func service(_ levels: [StockLevel]) async throws -> ReservationService {
        var configuration = ReservationService.Configuration()
        configuration.limits.liveHoldsPerHolder = nil
        let service = try ReservationService(store: InMemoryReservationStore(), configuration: configuration)
        try await service.inventory.set(levels, actor: "test")
        return service
    }

    /// In a row, `o` is a free seat, `x` an unavailable one, and a space is an aisle. All ranks are equal.
    @Test(
        "No block spans an aisle, ties avoid leaving a single seat, and a party is split as little as possible",
        arguments: [
            (["oo oooo"], 4, false, ["0-3", "0-4", "0-5", "0-6"]),
            (["oooxx", "ooxxx"], 2, false, ["1-0", "1-1"]),
            (["oooo"], 2, false, ["0-0", "0-1"]),
            (["oxoxo", "ooxoo"], 4, true, ["1-0", "1-1", "1-3", "1-4"]),
            (["oxoxo", "xooox"], 3, true, ["1-1", "1-2", "1-3"]),
        ])
    func drawn(rows: [String], count: Int, apart: Bool, expected: [String]) async throws {
        let levels = rows.enumerated().flatMap { row, seats in
            seats.enumerated().filter { $1 != " " }.map { position, seat in
                let location = SeatLocation(row: "\(row)", position: position, rowOrder: row, rank: 1)
                return StockLevel(.seat("hall", "\(row)-\(position)"), capacity: seat == "o" ? 1 : 0, at: location)
            }
        }
        let hold = try await service(levels).reserve(
            best: BestSeats("hall", count: count, allowsApart: apart), for: "ann", key: "k")
        #expect(hold.lines.map(\.bucket.label) == expected)
    }

    @Test("Seats with a high rank, such as wheelchair places, are offered last")
    func keptForLast() async throws {
        let levels = (0..<4).map {
            StockLevel(
                .seat("hall", "\($0)"), at: SeatLocation(row: "\($0 / 2)", position: $0, rank: $0 < 2 ? 1_000 : 1))
        }
        let service = try await service(levels)
        for expected in [["2", "3"], ["0", "1"]] {
            let hold = try await service.reserve(best: BestSeats("hall", count: 2), for: "ann", key: expected[0])
            #expect(hold.lines.map(\.bucket.label) == expected)
        }
    }

    @Test("A buyer who comes years too early is told the wait in days")
    func longWait() async throws {
        let service = try await service([StockLevel(.seat("hall", "A1"), capacity: 1)])
        try await service.inventory.set(
            terms: [ItemTerms("hall", window: SaleWindow(opensAt: .now + 1_500.5 * 86_400))], actor: "test")
        let error = await #expect(throws: ReservationError.self) {
            try await service.reserve([Line(.seat("hall", "A1"))], for: "ann", key: "k")
        }
        #expect(error?.sentence(in: .english).hasSuffix("in 1500 days.") == true)
        #expect(error?.sentence(in: .korean).contains("1500일 뒤에") == true)
    }

    @Test(
        "With random ranks, each party gets a free block with the lowest sum of ranks",
        arguments: UInt64(1)...8)
    func ranked(seed: UInt64) async throws {
        var dice = SeededGenerator(seed: seed)
        var free: [Int: Int] = [:]
        // The hundreds give the row. Some seats are left out.
        for place in (0..<6).flatMap({ $0 * 100..<$0 * 100 + 14 }) where Int.random(in: 0..<8, using: &dice) > 0 {
            free[place] = .random(in: 0..<20, using: &dice)
        }
        let service = try await service(
            free.map {
                StockLevel(.seat("hall", "\($0)"), at: SeatLocation(row: "\($0 / 100)", position: $0 % 100, rank: $1))
            })
        for party in 0..<40 {
            let count = Int.random(in: 1...5, using: &dice)
            let blocks = free.keys.map { start in (start..<start + count).compactMap { free[$0] } }.filter {
                $0.count == count
            }
            let hold = try? await service.reserve(best: BestSeats("hall", count: count), for: "ann", key: "\(party)")
            let ranks = hold?.lines.compactMap { Int($0.bucket.label).flatMap { free.removeValue(forKey: $0) } }
            #expect(ranks?.reduce(0, +) == blocks.map { $0.reduce(0, +) }.min())
        }
    }

    @Test(
        "A layout is derived from seat labels only where they are unambiguous",
        arguments: [
            (["AA1", "B10", "B9"], ["/B: B9 B10", "/AA: AA1"]),
            (
                ["Balcony C-7", "Balcony C-8", "Dress Circle A1"],
                ["Balcony/C: Balcony C-7 Balcony C-8", "Dress Circle/A: Dress Circle A1"]
            ),
            (["Row 10 Seat 1", "Row 2 Seat 1"], ["/2: Row 2 Seat 1", "/10: Row 10 Seat 1"]),
            (["1", "2", "1A", "1B"], []),
            (["A1", "A01", "B1"], ["/B: B1"]),
        ])
    func labels(labels: [String], rows: [String]) {
        let layout = SeatLayout(labels.map { Seat($0) })
        #expect(layout.rows.map { "\($0.section)/\($0.name): \($0.seats.map(\.label).joined(separator: " "))" } == rows)
        #expect(layout.unplaced.count + layout.rows.flatMap(\.seats).count == labels.count)
    }

    @Test("A hall without a layout offers best seats only if the party may sit apart")
    func withoutLayout() async throws {
        let service = try await service((1...3).map { StockLevel(.seat("hall", "\($0)"), capacity: 1) })
        let error = await #expect(throws: ReservationError.self) {
            try await service.reserve(best: BestSeats("hall", count: 2), for: "ann", key: "k")
        }
        #expect(error?.message.contains("store their locations") == true)
        #expect(
            try await service.reserve(best: BestSeats("hall", count: 2, allowsApart: true), for: "ann", key: "k").lines
                .count == 2)
    }
}
