import Synchronization
import TestSupport
import Testing

@testable import ReservationServiceKit

@Suite("Reads that the service's requests share", .timeLimit(.minutes(2)))
struct SharedReadingTests {
    private final class Counter: Sendable {
        let value = Atomic(0)
    }

    @Test("A read that hangs delays only the callers that joined it, and its late result does not replace a newer one")
    func silent() async throws {
        let (silence, end) = AsyncStream.makeStream(of: Void.self)
        let reads = Counter()
        let reading = SharedReading<Int>(
            keeps: { _ in true },
            read: {
                let number = reads.value.add(1, ordering: .relaxed).newValue
                if number == 1 { for await _ in silence {} }
                return number
            })
        async let first = reading.fresh()
        try await waitUntil("the first read has begun") { reads.value.load(ordering: .relaxed) == 1 }
        #expect(try await reading.fresh() == 2)
        end.finish()
        #expect(try await first == 1)
        #expect(await reading.last == 2)
    }
}
