import ReservationStoreConformance
import Reservations
import ReservationsSupport
import Testing

@Suite("The in-memory store", .timeLimit(.minutes(5)))
struct ConformanceTests {
    @Test("The in-memory store meets the store contract", arguments: StoreConformance.storeChecks)
    func contract(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test("The in-memory store meets the contracts for orders and inventory", arguments: StoreConformance.shopChecks)
    func shop(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test("The in-memory store's audit finds orders that were corrupted directly", arguments: Forgery.allCases)
    func audit(forgery: Forgery) async throws {
        let harness = MemoryHarness()
        try await forgery.expectFound(Rig(harness)) { ids in
            let (old, new) = (try #require(ids[.cancelled]), try #require(ids[.held]))
            let (sale, returned) = (try #require(ids[.confirmed]), try #require(ids[.returned]))
            switch forgery {
            case .noSuccessor: try harness.memory.withTables { tables, _ in tables.reservations[old]?.replacedBy = nil }
            case .noPredecessor: try harness.memory.withTables { tables, _ in tables.reservations[new]?.replaces = nil }
            case .laterDeadline: try await harness.age(old, by: .seconds(1))
            case .greaterRest:
                try harness.memory.withTables { tables, _ in
                    tables.reservations[sale]?.replaces = returned
                    tables.reservations[returned]?.replacedBy = sale
                }
            case .ignoredLimit:
                try await ShopChecker(Rig(harness)).limit("a", to: 2)
                try harness.memory.withTables { tables, _ in tables.items[.counted("a")]?.limitedAt = .distantPast }
            case .falseExchange:
                try harness.memory.withTables { tables, _ in tables.reservations[new]?.isExchange = true }
            case .ignoredWindow:
                try await ShopChecker(Rig(harness)).schedule("hall", closes: -1)
                try harness.memory.withTables { tables, _ in tables.items[.counted("hall")]?.scheduledAt = .distantPast
                }
            case .doubledSeat:
                try harness.memory.withTables { tables, _ in tables.locations[.seat("hall", "2")]?.position = 1 }
            }
        }
    }

    @Test(
        "Each strategy withstands the catalogue of failures in memory", arguments: StoreConformance.catalogue,
        TestedStrategy.allCases)
    func catalogue(check: ConformanceCheck, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(MemoryHarness(), strategy) { try await check.run($0) }
        }
    }

    @Test("The in-memory store meets the contract for batches", arguments: StoreConformance.batchingStoreChecks)
    func batches(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig { try await check.run($0) }
        }
    }

    @Test(
        "Each strategy passes the group commit checks in memory", arguments: StoreConformance.groupCommitChecks,
        TestedStrategy.allCases)
    func groupCommit(check: ConformanceCheck, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(MemoryHarness(), strategy) { try await check.run($0) }
        }
    }

    @Test(
        "Each strategy passes the checks of best seats and windows of sale in memory",
        arguments: StoreConformance.strategyChecks,
        TestedStrategy.allCases)
    func seating(check: ConformanceCheck, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(MemoryHarness(), strategy) { try await check.run($0) }
        }
    }

    @Test(
        "The in-memory store withstands the known failures of distributed locks", arguments: StoreConformance.lockChecks
    )
    func lockCatalogue(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig(MemoryHarness(), .locked) { try await check.run($0) }
        }
    }

    @Test("Random histories of calls keep the guarantees in memory", arguments: UInt64(1)...24, TestedStrategy.allCases)
    func histories(seed: UInt64, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(MemoryHarness(), strategy) { rig in
                var rig = rig
                rig.seed = seed
                for check in StoreConformance.histories { try await check.run(rig) }
            }
        }
    }
}
