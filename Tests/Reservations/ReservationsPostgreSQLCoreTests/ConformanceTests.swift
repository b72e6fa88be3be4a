import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import Testing

@Suite("The PostgreSQL store", .timeLimit(.minutes(10)))
struct ConformanceTests {
    @Test("The PostgreSQL store meets the store contract", arguments: StoreConformance.storeChecks)
    func contract(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test(
        "The PostgreSQL store meets the contracts for orders and inventory",
        arguments: StoreConformance.shopChecks)
    func shop(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test(
        "The PostgreSQL store's audit finds orders that were corrupted with SQL",
        arguments: Forgery.allCases)
    func audit(forgery: Forgery) async throws {
        try await withPatientStore { store in
            try await forgery.expectFound(Rig(PostgreSQLHarness(postgres: store))) { _ in
                for sql in forgery.statements { _ = try await store.client.query(sql) }
            }
        }
    }

    @Test(
        "The PostgreSQL store meets the contract for batches",
        arguments: StoreConformance.batchingStoreChecks)
    func batches(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test(
        "The PostgreSQL store withstands the known failures of distributed locks",
        arguments: StoreConformance.lockChecks)
    func lockCatalogue(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig(.locked) { try await check.run($0) }
        }
    }
}
