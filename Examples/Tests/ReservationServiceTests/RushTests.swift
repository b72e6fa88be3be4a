import Foundation
import ReservationServiceKit
import ServiceSupport
import TestSupport
import Testing

@Suite("The rush load test", .timeLimit(.minutes(5)))
struct RushTests {
    @Test(
        "Under every strategy, a rush sells each unit exactly once", arguments: StoreKind.allCases,
        StrategyName.allCases)
    func flashSale(kind: StoreKind, strategy: StrategyName) async throws {
        try await TestService.with(kind) { service in
            var plan = RushPlan(url: service.running.url, item: "drop-\(strategy.rawValue)")
            (plan.units, plan.buyers, plan.seconds, plan.duplicatePercent) = (10, 60, 0.5, 20)
            plan.adminToken = TestService.adminToken
            let result = try await Rush(plan).run()
            #expect(result.isClean, "\(result.table)")
            #expect(result.confirmed == 10)
            #expect(result.soldOut == 50)
            #expect(result.findings == 0)
            // On a slow machine some buyers are answered after the rush, and have no recorded latency.
            #expect(result.accepted.count + result.rejected.count + result.answeredLate == 60)
            #expect(result.confirmedByRepetition == 10)
            #expect(service.shop.observer.counters.counts(of: plan.item).held == 10)
        }
    }

    @Test(
        "Whatever the strategy, every hold ends once: confirmed, cancelled or expired", arguments: StoreKind.allCases,
        StrategyName.allCases)
    func lifecycleInRealTime(kind: StoreKind, strategy: StrategyName) async throws {
        try await TestService.with(kind) { service in
            var plan = RushPlan(url: service.running.url, item: "drop-\(strategy.rawValue)")
            (plan.units, plan.buyers, plan.seconds, plan.duplicatePercent) = (30, 40, 0.5, 30)
            (plan.isLifecycle, plan.hold) = (true, .seconds(2))
            plan.adminToken = TestService.adminToken
            let result = try await Rush(plan).run()
            #expect(result.isClean, "\(result.table)")
            #expect(result.ended == 40)
            let book = try #require(result.book)
            let refused = result.gaveUp.values.reduce(result.soldOut, +)
            #expect(book.held == result.ended - refused)
            #expect(book.held == book.confirmed + book.cancelled + book.expired)
            #expect(book.confirmed == result.confirmed)
            #expect(book.cancelled == result.cancelled)
            #expect(book.expired == result.leftToExpire + result.overtaken)
            let item = try await service.send(.GET, "/v1/items/\(plan.item)")
            #expect(item.json["held"] as? Int == 0)
            #expect(item.json["sold"] as? Int == result.confirmed)
        }
    }

    @Test("A rush fails if it must add units without the admin token, or if its item does not exist")
    func failures() async throws {
        try await TestService.with { service in
            var plan = RushPlan(url: service.running.url, item: "drop-atomic")
            await #expect(throws: RushFailure.self) { _ = try await Rush(plan).run() }
            plan.item = "none"
            plan.units = 0
            await #expect(throws: RushFailure.self) { _ = try await Rush(plan).run() }
        }
    }

    @Test("A rush detects a ledger that disagrees with the responses that the buyers got")
    func books() {
        let told = { (ledger: RushLedger, change: (inout RushResult) -> Void) in
            var result = RushResult()
            (result.confirmed, result.cancelled, result.leftToExpire) = (4, 3, 3)
            change(&result)
            result.compare(with: ledger, told: 10)
            return result
        }
        let good = RushLedger(held: 10, confirmed: 4, cancelled: 3, expired: 3)
        #expect(told(good) { _ in }.isClean)
        #expect(told(RushLedger(held: 11, confirmed: 5, cancelled: 3, expired: 3)) { _ in }.duplicates == 1)
        #expect(told(RushLedger(held: 9, confirmed: 3, cancelled: 3, expired: 3)) { _ in }.lost == 1)
        #expect(told(RushLedger(held: 10, confirmed: 4, cancelled: 3, expired: 2)) { _ in }.unaccounted == 1)
        #expect(told(RushLedger(held: 10, confirmed: 4, cancelled: 3, expired: 2)) { $0.stillHeld = 1 }.isClean)
        #expect(told(RushLedger(held: 10, confirmed: 4, cancelled: 2, expired: 4)) { _ in }.unaccounted == 1)
        let more = told(RushLedger(held: 11, confirmed: 4, cancelled: 3, expired: 4)) { $0.unanswered = 1 }
        #expect(more.duplicates == 0)
        #expect(!more.isClean)
    }

    @Test("A single oversold, lost, duplicate, stuck, unanswered or unaccounted unit, or one finding, fails a rush")
    func verdicts() async throws {
        #expect(RushResult().isClean)
        for key: WritableKeyPath<RushResult, Int> in [
            \.oversell, \.lost, \.duplicates, \.stuck, \.unanswered, \.unaccounted,
        ] {
            var result = RushResult()
            result[keyPath: key] = 1
            #expect(!result.isClean)
        }
        var result = RushResult()
        result.findings = 1
        #expect(!result.isClean)
    }
}
