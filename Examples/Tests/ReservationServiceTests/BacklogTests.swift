import ReservationServiceKit
import Testing

@Suite("Admission by waiting time", .timeLimit(.minutes(5)))
struct BacklogTests {
    private let backlog = Backlog(maximumWait: .seconds(1))
    private let start = ContinuousClock.now
    private let shirt = "shirt"

    /// Runs `body` while `count` requests for shirts are waiting.
    private func whileWaiting(_ count: Int, _ body: () async throws -> Void) async throws {
        guard count > 0 else { return try await body() }
        try await backlog.admit(shirt, at: start) { try await whileWaiting(count - 1, body) }
    }

    private func answer(_ item: String, after wait: Duration) async -> String {
        do {
            return try await backlog.admit(item, at: start + wait) { "admitted" }
        } catch {
            return (error as? Problem)?.code ?? "\(error)"
        }
    }

    @Test("New requests for an item are refused while many have waited too long for it, and other items are unaffected")
    func crowd() async throws {
        try await whileWaiting(Backlog.smallestCrowd) {
            #expect(await answer(shirt, after: .seconds(1)) == "admitted")
            #expect(await answer(shirt, after: .seconds(2)) == "overloaded")
            #expect(await answer("cap", after: .seconds(2)) == "admitted")
        }
        #expect(await answer(shirt, after: .seconds(2)) == "admitted")
    }

    @Test("A few slow requests do not cause new requests to be refused")
    func few() async throws {
        try await whileWaiting(Backlog.smallestCrowd - 1) {
            #expect(await answer(shirt, after: .seconds(60)) == "admitted")
        }
    }
}
