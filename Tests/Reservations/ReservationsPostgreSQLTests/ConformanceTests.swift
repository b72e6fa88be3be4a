import ReservationStoreConformance
import Reservations
import Testing

@Suite("The PostgreSQL store", .serialized, .timeLimit(.minutes(10)))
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
        try await withStore { store in
            try await forgery.expectFound(Rig(PostgreSQLHarness(postgres: store))) { _ in
                for sql in forgery.statements { _ = try await store.client.query(sql) }
            }
        }
    }

    @Test("The failure catalogue, for each strategy", arguments: StoreConformance.catalogue, TestedStrategy.allCases)
    func catalogue(check: ConformanceCheck, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(strategy) { try await check.run($0) }
        }
    }

    @Test("It keeps the contract of batches", arguments: StoreConformance.batchingStoreChecks)
    func batches(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test("Group commit, for each strategy", arguments: StoreConformance.groupCommitChecks, TestedStrategy.allCases)
    func groupCommit(check: ConformanceCheck, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(strategy) { try await check.run($0) }
        }
    }

    @Test(
        "The best seats and windows of sale, for each strategy", arguments: StoreConformance.strategyChecks,
        TestedStrategy.allCases)
    func seating(check: ConformanceCheck, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(strategy) { try await check.run($0) }
        }
    }

    @Test("The failure catalogue of distributed locks", arguments: StoreConformance.lockChecks)
    func lockCatalogue(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig(.locked) { try await check.run($0) }
        }
    }

    @Test("Random histories", arguments: UInt64(1)...3, TestedStrategy.allCases)
    func histories(seed: UInt64, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(strategy) { rig in
                var rig = rig
                rig.seed = seed
                for check in StoreConformance.histories { try await check.run(rig) }
            }
        }
    }
}
