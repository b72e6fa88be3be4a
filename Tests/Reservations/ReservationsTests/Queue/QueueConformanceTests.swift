import ReservationStoreConformance
import Reservations
import ReservationsSupport
import Testing

@Suite("The in-memory store's queue", .timeLimit(.minutes(5)))
struct QueueConformanceTests {
    @Test("The in-memory store meets the contract for waiting lines", arguments: StoreConformance.queueChecks)
    func contract(check: ConformanceCheck) async throws {
        try await withRig { rig in
            await #expect(throws: Never.self) { try await check.run(rig) }
        }
    }
}
