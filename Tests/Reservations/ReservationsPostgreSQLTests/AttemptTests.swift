import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import Testing

@Suite("The number of attempts that the PostgreSQL store reports", .timeLimit(.minutes(5)))
struct AttemptTests {
    private static func claim() -> Claim {
        Claim(
            id: .make(), holder: "ann", cart: Cart(trusted: [Line(.counted("a"))]), ttl: .seconds(60),
            totalHold: .seconds(60), maximumLiveHolds: nil, request: nil)
    }

    @Test("An uncontended claim takes one attempt, whether it is granted or refused")
    func once() async throws {
        try await withStore { store in
            _ = try await store.restock(StockChange(bucket: .counted("a"), delta: 1, actor: "stock"))
            #expect(try await store.attempt(Self.claim(), by: .atomic).attempts == 1)
            #expect(
                try await store.attempt(Self.claim(), by: .atomic).attempts == 1,
                "a claim that is refused for lack of stock")
        }
    }

    @Test("A claim reports zero attempts if the store cannot connect or is closed")
    func never() async throws {
        let store = try PostgreSQLReservationStore(url: "postgresql://nobody@127.0.0.1:1/nothing")
        let error = await #expect(throws: StoreError.self) { try await store.attempt(Self.claim(), by: .atomic) }
        #expect(error?.code == .unavailable)
        #expect(error?.attempts == 0)
        await store.close()
        let closed = await #expect(throws: StoreError.self) { try await store.attempt(Self.claim(), by: .atomic) }
        #expect(closed?.attempts == 0)
    }
}
