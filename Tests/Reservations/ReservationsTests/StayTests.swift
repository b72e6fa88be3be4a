import ReservationStoreConformance
import Reservations
import Testing

@Suite("A stay from its arrival to its departure", .timeLimit(.minutes(5)))
struct StayTests {
    @Test(
        "The night of the departure is not part of the stay",
        arguments: [("2031-12-31", "2032-01-01", 1), ("2032-02-28", "2032-03-01", 2), ("9999-12-29", "9999-12-31", 2)])
    func nights(arrival: String, departure: String, count: Int) {
        let expected = Line.stay("double", arrival: arrival, nights: count, rooms: 2)
        #expect(Line.stay("double", arrival: arrival, departure: departure, rooms: 2) == expected)
    }

    @Test(
        "Both calls refuse an impossible stay, and say what is wrong",
        arguments: [
            ("2031-01-01", "2031-01-01", "after the arrival"), ("2031-01-02", "2031-01-01", "after the arrival"),
            ("2031-01-01", "2033-09-28", "1,000 nights"),
            ("2031-01-01", "2031-02-30", "\"2031-02-30\" is not a valid date"),
            ("", "2031-01-02", "\"\" is not a valid date"),
        ])
    func refusals(arrival: String, departure: String, words: String) async throws {
        let store = InMemoryReservationStore()
        let service = try ReservationService(store: store)
        try await store.stock(.counted("breakfast"), 1)
        let cart = Line.stay("double", arrival: arrival, departure: departure) + [Line(.counted("breakfast"))]
        let errors = [
            await #expect(throws: ReservationError.self) { try await service.reserve(cart, for: "ann") },
            await #expect(throws: ReservationError.self) {
                try await service.availability(of: "double", arrival: arrival, departure: departure)
            },
        ]
        #expect(
            errors.allSatisfy { $0?.code.name == "invalid-request" && $0?.message.contains(words) == true }, "\(errors)"
        )
    }

    @Test("The guide's search finds no room if a night has no stock, and its booking takes three nights")
    func guide() async throws {
        let store = InMemoryReservationStore()
        let service = try ReservationService(store: store)
        for (night, free) in [("2031-03-04", 0), ("2031-03-05", 0), ("2031-03-10", 0), ("2031-03-06", 8)] {
            try await store.stock(.night("double", night), 8)
            let nights = try await service.availability(of: "double", arrival: "2031-03-04", departure: "2031-03-07")
            #expect(nights.map(\.available).min() == free)
        }
        let stay = Line.stay("double", arrival: "2031-03-04", departure: "2031-03-07", rooms: 1)
        #expect(try await service.reserve(stay, for: "ann").lines.count == 3)
    }
}
