import PostgreSQLSupport
@_spi(ReservationService) import Reservations
import ReservationsPostgreSQL
import Testing

@Suite("Reading many items from PostgreSQL", .timeLimit(.minutes(5)))
struct BulkReaderTests {
    @Test("Each item gets all its own buckets and seats, across pages and queries")
    func pages() async throws {
        try await withStore { store in
            let service = try ReservationService(store: store)
            let items = ["hall", "NULL", #"a,"b\"#, "Zoë"] + (0..<1_000).map { "item \($0)" }
            let seats = items.map { item in (0..<(item == "hall" ? 10_001 : 1)).map { Bucket.seat(item, "A\($0)") } }
            try await service.inventory.set(seats.joined().map { StockLevel($0, capacity: 1) }, actor: "test")
            let asked = items + ["Zoe\u{308}", "NULL"]
            let expected = seats.map { $0.sorted() } + [[], seats[1]]
            let reader = BulkReader(service)
            #expect(try await reader.states(ofItems: asked).map { $0.map(\.bucket) } == expected)
            #expect(try await reader.seats(ofItems: asked).map { $0.map(\.label) } == expected.map { $0.map(\.label) })
            #expect(try await reader.reservations([.make()]).isEmpty)

            let nights = Line.stay("room", arrival: "2031-03-04", nights: 3).map(\.bucket)
            try await service.inventory.set(nights.map { StockLevel($0, capacity: 1) }, actor: "test")
            let page = try await store.states(ofItems: ["hall", "room"], after: nights[0], limit: 1)
            #expect(page.map(\.bucket) == [nights[1]])
        }
    }
}
