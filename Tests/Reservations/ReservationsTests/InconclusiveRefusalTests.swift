import ReservationStoreConformance
import Reservations
import Testing

/// Loses the response to its first write, and runs another call before the retry.
private struct OvertakenStore: StoreWrapper {
    let inner: any ReservationStore
    let meanwhile: @Sendable () async throws -> Void
    let writes = Tally()

    var settlingTime: Duration { .zero }

    private func lose<Answer>(_ answer: Answer) async throws(StoreError) -> Answer {
        guard writes.add() == 1 else { return answer }
        await #expect(throws: Never.self) { try await meanwhile() }
        throw StoreError(.unavailable, "The connection broke.", effect: .unknown)
    }

    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        try await lose(inner.resolve(resolution))
    }

    func extend(_ change: HoldExtension) async throws(StoreError) -> ResolutionOutcome {
        try await lose(inner.extend(change))
    }
}

@Suite("Refusals after a lost response", .timeLimit(.minutes(5)))
struct InconclusiveRefusalTests {
    private static func perform(_ step: String, on id: ReservationID, by service: ReservationService) async throws {
        switch step {
        case "pay": _ = try await service.confirm(id, for: "ann", key: "payment")
        case "pay as bob": _ = try await service.confirm(id, for: "bob", key: "payment")
        case "confirm": _ = try await service.confirm(id, for: "ann")
        case "cancel": _ = try await service.cancel(id, for: "ann")
        case "extend": _ = try await service.extend(id, for: "ann")
        case "return": _ = try await service.giveBack(id, for: "ann")
        default: _ = try await service.eraseHolder("ann")
        }
    }

    @Test(
        "After a lost response, a refusal is reported only if it proves that the first attempt had no effect",
        arguments: [
            ("pay", "erase", nil), ("confirm", "erase", "outcome-unknown"), ("cancel", "erase", "outcome-unknown"),
            ("confirm", "return", "outcome-unknown"), ("extend", "cancel", "outcome-unknown"),
            ("pay", "return", nil), ("pay as bob", "cancel", "not-found"),
        ] as [(String, String, String?)])
    func overtaken(call: String, by other: String, code: String?) async throws {
        let memory = InMemoryReservationStore()
        let direct = try ReservationService(store: memory)
        try await direct.restock(.counted("shirt"), by: 1, actor: "test", key: "k")
        let id = try await direct.reserve([Line(.counted("shirt"))], for: "ann", key: "k").id
        let store = OvertakenStore(inner: memory) { try await Self.perform(other, on: id, by: direct) }
        let refusal = try await refusalCode {
            try await Self.perform(call, on: id, by: ReservationService(store: store))
        }
        #expect(refusal?.name == code)
    }
}
