import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import TestSupport
import Testing

@testable import Reservations

@Suite("Slow writes under `locked`", .timeLimit(.minutes(5)))
struct SlowWriteTests {
    private struct StaleFences: ReservationObserver {
        let claims = Tally()

        func didClaim(_ claim: Claim, result: StrategyResult, duration: Duration) {
            if result.staleFences > 0 { claims.add() }
        }
    }

    @Test("A process with slow writes causes no refusals, either for its own buyers or for those of another process")
    func slowProcessInRealTime() async throws {
        try await RedisTestServer.with { server in
            let store = InMemoryReservationStore()
            let slowStore = BatchProbe(store) { _, _ in
                try? await Task.sleep(for: .milliseconds(700))  // sleep: a slow write
                return nil
            }
            var options = Strategy.LockOptions()
            options.ttl = .seconds(60)
            let clients = try (0..<2).map { _ in try RedisLocks(.node(server.url), configuration: .patient) }
            let slow = try ReservationService(
                store: slowStore, configuration: .with(.locked(clients[0], options: options)))
            let healthy = try ReservationService(
                store: store, configuration: .with(.locked(clients[1], options: options)))
            let lines = (0..<5).map { Line(.counted("item \($0)")) }
            try await healthy.inventory.set(lines.map { StockLevel($0.bucket, capacity: 99) }, actor: "stock")
            try await withThrowingDiscardingTaskGroup { group in
                for buyer in 0..<10 {
                    group.addTask {
                        for _ in 0..<3 {
                            _ = try await slow.reserve([lines[buyer % 5]], for: "buyer \(buyer)")
                            _ = try await healthy.reserve(lines, for: "buyer \(buyer)")
                        }
                    }
                }
            }
            #expect(try await store.states(of: lines.map(\.bucket)).allSatisfy { $0.held == 36 })
            for client in clients { await client.shutdown() }
        }
    }

    @Test("A write that gave up its lease and was overtaken is repeated without using up a try or raising an alert")
    func overtaken() async throws {
        try await withRig(MemoryHarness(), .locked) { rig in
            let rival = try ShopChecker(rig)
            let cart = [Line(try await rival.stock("a", 9)), Line(try await rival.stock("b", 9))]
            let writes = Tally()
            let observer = StaleFences()
            let crowd = try Crowd(
                rig,
                before: { _, _ in
                    // The rival gets the lock only when the stalled write releases it.
                    if writes.add() <= 4 {
                        _ = try? await Task.detached { try await rival.hold(cart[0], by: "rival") }.value
                    }
                    return nil
                },
                configure: {
                    $0.stallTime = .milliseconds(1)
                    $0.observer = observer
                })
            #expect(await crowd.answers([crowd.buy(cart, as: "ann")]) == ["held"])
            #expect(writes.value == 5)
            #expect(observer.claims.value == 0)
            let states = try await rig.store.states(of: cart.map(\.bucket))
            #expect(states.map(\.held) == [5, 1])
            #expect(states[0].fence == states[1].fence)
        }
    }
}
