import RedisLocks
import Reservations
import Testing

/// Which carts may go by a waiting line, and which stores a line may serve.
@Suite("The choice of a line", .timeLimit(.minutes(5)))
struct LineChoiceTests {
    private let store = InMemoryReservationStore()

    /// Nothing is sent before a line runs.
    private func line() throws -> WaitingLine {
        try WaitingLine(
            store: store, queue: InMemoryReservationQueue(), locks: RedisLocks(.node("redis://127.0.0.1:1")))
    }

    @Test(
        "An item that waits in a line is reserved by itself: with another beside it, its line would be passed by",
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

    @Test("What goes by the default line may be in one cart")
    func defaultLine() async throws {
        var configuration = ReservationService.Configuration()
        configuration.strategy = .queued(try line())
        configuration.strategies = ["badge": .atomic]
        let service = try ReservationService(store: store, configuration: configuration)
        let error = await #expect(throws: ReservationError.self) {
            _ = try await service.reserve([Line(.counted("poster")), Line(.counted("shirt"))], for: "ann", key: "k")
        }
        // It would wait, if the line ran.
        #expect(error?.code == .lineClosed)
    }

    @Test("A line on another store is refused: what is held there could not be confirmed here")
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
