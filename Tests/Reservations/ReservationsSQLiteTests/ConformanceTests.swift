import ReservationStoreConformance
import Reservations
import Testing

@Suite("The SQLite store", .timeLimit(.minutes(5)))
struct ConformanceTests {
    @Test("It keeps the contract", arguments: StoreConformance.storeChecks)
    func contract(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test("It keeps the contracts of orders and inventory", arguments: StoreConformance.shopChecks)
    func shop(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test("Its audit finds orders that were broken by hand", arguments: Forgery.allCases)
    func audit(forgery: Forgery) async throws {
        try await withStore { harness in
            try await forgery.expectFound(Rig(harness)) { _ in
                for sql in forgery.statements { try await harness.sqlite.withDatabase { try $0.execute(sql: sql) } }
            }
        }
    }

    @Test("It keeps the contract of batches", arguments: StoreConformance.batchingStoreChecks)
    func batches(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test("The failure catalogue of distributed locks", arguments: StoreConformance.lockChecks)
    func lockCatalogue(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig(.locked) { try await check.run($0) }
        }
    }
}
