import Reservations
import Testing

@Suite("Names of new buckets")
struct NewNameTests {
    private let store = InMemoryReservationStore()

    @Test(
        "One that looks like another, or like none, is refused with what is in it",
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

    @Test("Those that exist are stocked and sold, and their item gets more seats")
    func existing() async throws {
        let (seat, shirt) = (Bucket.seat("hall ", "H1 "), Bucket.counted(" shirt"))
        for bucket in [seat, shirt] { try await store.stock(bucket, 0) }
        let service = try ReservationService(store: store)
        let all = [seat, shirt, .seat("hall ", "Row 2 ❤️")]
        for bucket in all { try await service.restock(bucket, by: 1, actor: "test", key: "k") }
        #expect(try await service.reserve(all.map { Line($0) }, for: "ann", key: "k").state == .held)
    }
}
