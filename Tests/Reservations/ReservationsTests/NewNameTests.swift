import Reservations
import ReservationsSupport
import Testing

@Suite("Names of new buckets", .timeLimit(.minutes(5)))
struct NewNameTests {
    private let store = InMemoryReservationStore()

    @Test(
        "A new name with surrounding spaces or invisible characters is refused, and the error names the character",
        arguments: [
            (Bucket.seat("hall", "H1 "), "U+0020"), (.seat("hall", "H1\u{A0}"), "U+00A0"),
            (.seat("hall", " "), "U+0020"),
            (.seat("hall", "\u{FEFF}H1"), "U+FEFF"), (.seat("\u{3000}hall", "H1"), "U+3000"),
            (.counted("shirt\u{200B}"), "U+200B"),
        ])
    func refused(bucket: Bucket, scalar: String) async throws {
        let error = await #expect(throws: ReservationError.self) {
            try await ReservationService(store: store).restock(bucket, by: 1, actor: "test", key: "k")
        }
        #expect(error?.message.contains(scalar) == true)
        #expect(try await store.states(of: [bucket]).isEmpty)
    }

    @Test(
        "A new name that is canonically equivalent to an existing one is refused, and the error shows both spellings",
        arguments: [
            ("\u{E9}1", "e\u{301}1"), ("\u{1100}\u{1161}", "\u{AC00}"), ("\u{EA}\u{323}", "\u{1EC7}"),
            ("\u{212A}1", "K1"), ("K1", "\u{212A}1"),
        ], [false, true])
    func twin(names: (String, String), isItem: Bool) async throws {
        let (old, new) =
            isItem
            ? (Bucket.counted(names.0), Bucket.seat(names.1, "A1")) : (.seat("hall", names.0), .seat("hall", names.1))
        let service = try ReservationService(store: store)
        try await service.restock(old, by: 1, actor: "test", key: "k")
        let error = await #expect(throws: ReservationError.self) {
            try await service.restock(new, by: 1, actor: "test", key: "k")
        }
        #expect(error?.message.ranges(of: " is spelled ").count == 2)
        #expect(try await store.states(of: [new]).isEmpty)
        // If the store already has both spellings, both can be restocked.
        try await store.stock(new, 0)
        #expect(try await service.restock(new, by: 1, actor: "test", key: "k").capacity == 1)
    }

    @Test(
        "A hall of several pages is read completely, and equivalent labels are found among both old and new seats")
    func largeHall() async throws {
        for number in 0...10_000 { try await store.stock(.seat("hall", "\u{E9}\(number)"), 1) }
        let service = try ReservationService(store: store)
        #expect(try await service.availability(of: "hall").count == 10_001)
        #expect(try await service.availability(of: "hall", limit: 1_000).count == 1_000)
        #expect(try await service.availability(of: "hall", limit: 10_000).count == 10_000)
        #expect(try await service.ledger(ofItem: "hall", limit: 50_000).map(\.sequence) == Array(1...10_001))
        try await service.restock(.seat("hall", "\u{E9}x"), by: 1, actor: "test", key: "k")
        for label in ["e\u{301}9999", "e\u{301}x"] {
            await #expect(throws: ReservationError.self) {
                try await service.restock(.seat("hall", label), by: 1, actor: "test", key: "k")
            }
        }
    }

    @Test("Existing buckets with spaces around their names can be restocked and sold, and their item can get new seats")
    func existing() async throws {
        let (seat, shirt) = (Bucket.seat("hall ", "H1 "), Bucket.counted(" shirt"))
        for bucket in [seat, shirt] { try await store.stock(bucket, 0) }
        let service = try ReservationService(store: store)
        let all = [seat, shirt, .seat("hall ", "Row 2 ❤️")]
        for bucket in all { try await service.restock(bucket, by: 1, actor: "test", key: "k") }
        #expect(try await service.reserve(all.map { Line($0) }, for: "ann", key: "k").state == .held)
    }
}
