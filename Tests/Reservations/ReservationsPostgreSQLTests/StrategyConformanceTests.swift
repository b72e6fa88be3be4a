import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import Testing

@Suite("The PostgreSQL store under each strategy", .timeLimit(.minutes(10)))
struct StrategyConformanceTests {
    @Test(
        "Each strategy withstands the catalogue of failures on PostgreSQL",
        arguments: StoreConformance.catalogue,
        TestedStrategy.allCases)
    func catalogue(check: ConformanceCheck, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(strategy) { try await check.run($0) }
        }
    }

    @Test(
        "Each strategy passes the group commit checks on PostgreSQL",
        arguments: StoreConformance.groupCommitChecks,
        TestedStrategy.allCases)
    func groupCommit(check: ConformanceCheck, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(strategy) { try await check.run($0) }
        }
    }

    @Test(
        "Each strategy passes the checks of best seats and windows of sale on PostgreSQL",
        arguments: StoreConformance.strategyChecks,
        TestedStrategy.allCases)
    func seating(check: ConformanceCheck, strategy: TestedStrategy) async {
        await #expect(throws: Never.self) {
            try await withRig(strategy) { try await check.run($0) }
        }
    }

    @Test(
        "Random histories of calls keep the guarantees on PostgreSQL", arguments: UInt64(1)...3,
        TestedStrategy.allCases)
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
