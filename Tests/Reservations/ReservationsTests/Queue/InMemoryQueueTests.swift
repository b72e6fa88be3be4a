import Reservations
import Testing

@Suite("The in-memory queue", .timeLimit(.minutes(5)))
struct InMemoryQueueTests {
    @Test("A read ends even if its timer fires before it has begun to wait")
    func earlyTimer() async throws {
        let queue = InMemoryReservationQueue()
        for _ in 0..<5_000 {
            #expect(try await queue.read(0, after: .start, limit: 1, wait: .nanoseconds(1)).isEmpty)
        }
    }
}
