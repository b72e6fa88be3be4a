import ReservationStoreConformance
import SQLiteSupport
import Testing

@Suite("A frozen process with SQLite", .timeLimit(.minutes(5)))
struct FrozenProcessTests {
    @Test("Under `locked`, a repeated request does not wait for the locks of a frozen process")
    func repetitions() async throws {
        await #expect(throws: Never.self) { try await withRig(.locked, TroubleChecks.repetitionsTakeNoLock) }
    }
}
