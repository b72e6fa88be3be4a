import ReservationStoreConformance
import Reservations
import Testing

@Suite("A refusal speaks of what the buyer has asked for", .timeLimit(.minutes(5)))
struct RequestSentenceTests {
    private func shirts(_ count: Int) -> [Line] { [Line(.counted("shirt"), quantity: count)] }

    @Test(
        "A raised cart is told its new quantity, and programs still get the difference",
        arguments: [(2, 3, "no more"), (3, 5, "only 1 more")], [true, false])
    func raised(numbers: (stock: Int, wanted: Int, rest: String), isExchange: Bool) async throws {
        let store = InMemoryReservationStore()
        try await store.stock(.counted("shirt"), numbers.stock)
        let service = try ReservationService(store: store)
        let hold = try await service.reserve(shirts(2), for: "ann")
        if isExchange { try await service.confirm(hold.id, for: "ann") }
        let error = try await #require(throws: ReservationError.self) {
            if isExchange {
                return try await service.orders.exchange(hold.id, to: shirts(numbers.wanted), for: "ann", key: "k")
            }
            return try await service.orders.change(hold.id, to: shirts(numbers.wanted), for: "ann", key: "k")
        }
        let expected =
            "You asked for \(numbers.wanted) of \"Shirt\" instead of 2, but you can have \(numbers.rest) right now."
        #expect(error.sentence(in: .english) { _ in "Shirt" }.hasPrefix(expected))
        #expect(error.sentence(in: .korean).contains("2개를 \(numbers.wanted)개로"))
        guard case .outOfStock(let shortfalls) = error.code else { throw error }
        #expect(shortfalls.map(\.requested) == [numbers.wanted - 2])
    }

    @Test(
        "A long stay is refused for its nights",
        arguments: [
            (60, 0, "60 nights;"), (50, 1, "50 nights and 1 other item;"), (5_000, 0, "more than 1,000 nights;"),
        ])
    func longStay(nights: Int, others: Int, words: String) async throws {
        let service = try ReservationService(store: InMemoryReservationStore())
        let cart = Line.stay("double", arrival: "2031-01-01", nights: nights) + shirts(1).prefix(others)
        let error = try await #require(throws: ReservationError.self) { try await service.reserve(cart, for: "ann") }
        #expect(
            error.sentence(in: .english).contains("\(words) at most 50") && error.sentence(in: .korean).contains("박"))
    }

    @Test("The nights of several room types are said to be a sum")
    func severalRoomTypes() async throws {
        let service = try ReservationService(store: InMemoryReservationStore())
        let cart = ["double", "single"].flatMap { Line.stay($0, arrival: "2031-01-01", nights: 30) }
        let error = try await #require(throws: ReservationError.self) { try await service.reserve(cart, for: "ann") }
        #expect(error.message.contains("60 nights in all for 2 room types;"))
    }

    @Test(
        "A hold's duration is refused in ordinary units, with the names of the settings",
        arguments: [
            (259_200.0, "3 days"), (259_260, "3 days 1 min"), (3_601, "1 h 1 s"), (9.5, "9.5 seconds"),
            (0, "0.0 seconds"),
        ])
    func longHold(seconds: Double, text: String) async throws {
        let service = try ReservationService(store: InMemoryReservationStore())
        let error = try await #require(throws: ReservationError.self) {
            try await service.reserve(shirts(1), for: "ann", ttl: .seconds(seconds), key: "k")
        }
        #expect(
            error.message
                == "The hold's duration is \(text); it must be from 10 s (`minimumHold`) to 1 h (`maximumHold`).")
    }
}
