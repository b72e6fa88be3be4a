import RedisLocks
import Reservations
import Testing

/// Which carts may use a waiting line, and which stores a line may serve.
@Suite("The choice of a line", .timeLimit(.minutes(5)))
struct LineChoiceTests {
    private let store = InMemoryReservationStore()

    /// A line connects to nothing until it runs, so this address is never used.
    private func line() throws -> WaitingLine {
        try WaitingLine(
            store: store, queue: InMemoryReservationQueue(), locks: RedisLocks(.node("redis://127.0.0.1:1")))
    }

    @Test(
        "A cart that mixes a queued item with another strategy's item is refused, because it could bypass the line",
        arguments: [false, true])
    func mixedCart(isDefault: Bool) async throws {
        var configuration = ReservationService.Configuration()
        if isDefault {
            configuration.strategy = .queued(try line())
            configuration.strategies = ["badge": .atomic, "shirt": .atomic]
        } else {
            configuration.strategies = ["poster": .queued(try line())]
        }
        let service = try ReservationService(store: store, configuration: configuration)
        for item in ["badge", "poster", "shirt"] { try await service.restock(.counted(item), by: 9, actor: "stock") }
        for other in ["badge", "shirt"] {
            let error = await #expect(throws: ReservationError.self) {
                _ = try await service.reserve([Line(.counted("poster")), Line(.counted(other))], for: "ann", key: "k")
            }
            #expect(error?.code.name == "invalid-request" && error?.message.contains("'poster'") == true)
        }
        #expect(
            try await service.reserve([Line(.counted("badge")), Line(.counted("shirt"))], for: "ann").state == .held)
    }

    @Test("Items that use the default line may share a cart")
    func defaultLine() async throws {
        var configuration = ReservationService.Configuration()
        configuration.strategy = .queued(try line())
        configuration.strategies = ["badge": .atomic]
        let service = try ReservationService(store: store, configuration: configuration)
        let error = await #expect(throws: ReservationError.self) {
            _ = try await service.reserve([Line(.counted("poster")), Line(.counted("shirt"))], for: "ann", key: "k")
        }
        // The cart is valid, and would wait if the line were running.
        #expect(error?.code == .lineClosed)
    }

    @Test("A line that uses another store is refused, because its holds could not be confirmed")
    func otherStore() throws {
        var configuration = ReservationService.Configuration()
        configuration.strategy = .queued(try line())
        #expect(throws: Never.self) { try ReservationService(store: store, configuration: configuration) }
        let error = #expect(throws: ReservationError.self) {
            try ReservationService(store: InMemoryReservationStore(), configuration: configuration)
        }
        #expect(error?.message.contains("another store") == true)
    }
}
