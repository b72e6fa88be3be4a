import ReservationStoreConformance
import Reservations
import Testing

/// Each test runs its cases one after the other, so that the shared server has connections for all that run at once.
@Suite("The PostgreSQL store", .timeLimit(.minutes(10)))
struct ConformanceTests {
    @Test("It keeps the contract", .serialized, arguments: StoreConformance.storeChecks)
    func contract(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test("It keeps the contracts of orders and inventory", .serialized, arguments: StoreConformance.shopChecks)
    func shop(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test("Its audit finds orders that were broken by hand", .serialized, arguments: Forgery.allCases)
    func audit(forgery: Forgery) async throws {
        try await withStore { store in
            try await forgery.expectFound(Rig(PostgreSQLHarness(postgres: store))) { _ in
                for sql in forgery.statements { _ = try await store.client.query(sql) }
            }
        }
    }

    @Test("It keeps the contract of batches", .serialized, arguments: StoreConformance.batchingStoreChecks)
    func batches(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test("The failure catalogue of distributed locks", .serialized, arguments: StoreConformance.lockChecks)
    func lockCatalogue(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig(.locked) { try await check.run($0) }
        }
    }
}
