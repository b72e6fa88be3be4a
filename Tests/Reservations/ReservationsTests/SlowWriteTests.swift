import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import ReservationsSupport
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
