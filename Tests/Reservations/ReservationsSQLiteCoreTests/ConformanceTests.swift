import ReservationStoreConformance
import Reservations
import SQLiteSupport
import Testing

@Suite("The SQLite store", .timeLimit(.minutes(5)))
struct ConformanceTests {
    @Test("The SQLite store meets the store contract", arguments: StoreConformance.storeChecks)
    func contract(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test("The SQLite store meets the contracts for orders and inventory", arguments: StoreConformance.shopChecks)
    func shop(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test("The SQLite store's audit finds orders that were corrupted with SQL", arguments: Forgery.allCases)
    func audit(forgery: Forgery) async throws {
        try await withStore { harness in
            try await forgery.expectFound(Rig(harness)) { _ in
                for sql in forgery.statements { try await harness.sqlite.withDatabase { try $0.execute(sql: sql) } }
            }
        }
    }

    @Test("The SQLite store meets the contract for batches", arguments: StoreConformance.batchingStoreChecks)
    func batches(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test("The SQLite store withstands the known failures of distributed locks", arguments: StoreConformance.lockChecks)
    func lockCatalogue(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig(.locked) { try await check.run($0) }
        }
    }
}
