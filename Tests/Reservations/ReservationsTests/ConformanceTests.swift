import ReservationStoreConformance
import Reservations
import Testing

@Suite("The in-memory store", .timeLimit(.minutes(5)))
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

    @Test("The failure catalogue, for each strategy", arguments: StoreConformance.catalogue, TestedStrategy.allCases)
    func catalogue(check: ConformanceCheck, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(MemoryHarness(), strategy) { try await check.run($0) }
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
            try await withRig(MemoryHarness(), strategy) { try await check.run($0) }
        }
    }

    @Test(
        "The best seats and windows of sale, for each strategy", arguments: StoreConformance.strategyChecks,
        TestedStrategy.allCases)
    func seating(check: ConformanceCheck, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(MemoryHarness(), strategy) { try await check.run($0) }
        }
    }

    @Test("The failure catalogue of distributed locks", arguments: StoreConformance.lockChecks)
    func lockCatalogue(check: ConformanceCheck) async {
        await #expect(throws: Never.self) {
            try await withRig(MemoryHarness(), .locked) { try await check.run($0) }
        }
    }

    @Test("Random histories", arguments: UInt64(1)...24, TestedStrategy.allCases)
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
