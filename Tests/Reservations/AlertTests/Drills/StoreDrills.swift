import RedisLocks
import RedisLocksTesting
import Reservations
import Testing

@Suite("Drills for the alerts on the store", .timeLimit(.minutes(10)))
struct StoreDrills {
    @Test("A server that has lost its tokens alerts once, and the log does not claim two holders")
    func staleFence() async throws {
        try await VirtualFleet.drill { fleet in
            try fleet.startTwo(isLocked: true) {
                [fleet.buyers(of: $0)]
            }
            // The rule also reports a counter that is new, so let this one grow old first.
            await fleet.run(minutes: 12)
            fleet.bed.nodes[0].forgetEverything()
            fleet.bed.nodes[0].stepClock(by: .seconds(-3_600))
            await fleet.run(minutes: 1)
            fleet.prometheus.expectFiring("ReservationsStaleFence")
            let warnings = fleet.log.entries(with: "stale fencing token")
            #expect(!warnings.isEmpty && fleet.log.entries(with: "held by two").isEmpty)
            await fleet.run(minutes: 11)
        }
    }

    @Test("A call with an unknown outcome is logged, and its repetition returns the one hold")
    func unknownOutcome() async throws {
        try await VirtualFleet.drill { fleet in
            let apps = try fleet.startTwo()
            func reserve(in app: VirtualFleet.App) async throws -> Reservation {
                try await fleet.call(in: app) {
                    try await app.service.reserve(VirtualFleet.shirt, for: "ann", key: "click")
                }
            }
            await fleet.run(minutes: 2)
            fleet.store.inject(.lostAnswer)
            let error = await #expect(throws: ReservationError.self) { try await reserve(in: apps[0]) }
            fleet.store.heal()
            await fleet.run(minutes: 1)
            fleet.prometheus.expectFiring("ReservationsCallsFailing")
            #expect(error?.code == .outcomeUnknown && fleet.log.entries(with: "outcome-unknown").count == 1)
            let hold = try await reserve(in: apps[1])
            #expect(try await apps[1].service.feed.page().events.map(\.reservation.id) == [hold.id])
            await fleet.run(minutes: 11)
        }
    }

    @Test(
        "The log has the error of a store that keeps failing, or names the bucket that is busy",
        arguments: [
            (.unavailable, .claim, "On purpose"), (.misconfigured, .claim, "On purpose"),
            (.failed, .resolve, "On purpose"),
            (.busy, .claim, "shirt"), (.busy, .resolve, "On purpose"),
        ] as [(StoreError.Code, InMemoryReservationStore.Method, String)])
    func failingStore(code: StoreError.Code, method: InMemoryReservationStore.Method, words: String) async throws {
        try await VirtualFleet.drill { fleet in
            try fleet.startTwo { [fleet.buyers(of: $0)] }
            await fleet.run(minutes: 2)
            var faults = InMemoryReservationStore.Faults()
            faults.before = { $0 == method ? StoreError(code, "On purpose.") : nil }
            fleet.store.set(faults)
            await fleet.run(minutes: 9)
            if code == .failed {
                fleet.prometheus.expectFiring("ReservationsCallsFailing")
            } else {
                fleet.prometheus.expectFiring("ReservationsUnavailable")
            }
            #expect(!fleet.log.entries(with: words).isEmpty)
            fleet.store.set(nil)
            await fleet.run(minutes: 11)
        }
    }
}
