import RedisLocks
import RedisLocksTesting
import Reservations
import SuiteSupport
import Synchronization
import Testing

@Suite("Drills for the alerts on consumers", .timeLimit(.minutes(10)))
struct ConsumerDrills {
    private func start(_ fleet: VirtualFleet, handler: @escaping @Sendable (ReservationEvent) async throws -> Void)
        throws
        -> ReservationService
    {
        try fleet.startTwo {
            [
                fleet.buyers(of: $0),
                try $0.service.feed.consumer("receipts", locks: $0.locks, from: .beginning, handler),
            ]
        }[0].service
    }

    @Test("The copy of the recipe has the same code as its page")
    func copy() throws {
        #expect(try RecipeCopies.expectCurrent(in: "ConsumerDrills.swift") == 1)
    }

    @Test("The log names the event at which a handler hangs, and the manual's code skips it")
    func stalled() async throws {
        try await VirtualFleet.drill { fleet in
            let service = try start(fleet) {
                if $0.actor == "buyer-9", $0.kind == .confirmed { try await fleet.work(for: 86_400) }
            }
            await fleet.run(minutes: 5)
            fleet.prometheus.expectFiring("ReservationsConsumerStalled")
            let next = try #require(try await service.feed.status(ofConsumer: "receipts")?.oldestWaitingEvent)
            #expect(!fleet.log.entries(with: "is stalled at an event", next.bookmark, "holder", "process ").isEmpty)
            // begin: docs/reservations/events.md
            func skip(_ named: String) async throws -> Bool {
                guard let status = try await service.feed.status(ofConsumer: "receipts"),
                    let event = status.oldestWaitingEvent,
                    "\(event.kind.rawValue) \(event.bookmark)" == named
                else { return false }
                try await service.feed.moveConsumer("receipts", from: status.bookmark, to: event.bookmark)
                return true
            }
            // end
            let warning = try #require(fleet.log.entries(with: "is stalled at an event").last)
            #expect(try await skip("\(warning.metadata["event"] ?? "")"))
            await fleet.run(minutes: 1)
        }
    }

    @Test("A consumer that is always too slow alerts until its handler is faster")
    func behind() async throws {
        try await VirtualFleet.drill { fleet in
            let seconds = Atomic(20)
            _ = try start(fleet) { _ in try await fleet.work(for: seconds.load(ordering: .relaxed)) }
            await fleet.run(minutes: 76)
            fleet.prometheus.expectFiring("ReservationsConsumerBehind")
            seconds.store(1, ordering: .relaxed)
            await fleet.run(minutes: 5)
        }
    }

    @Test("The log has the error of a handler or a store that keeps failing", arguments: [true, false])
    func failing(isHandler: Bool) async throws {
        let symptom = isHandler ? "ReservationsConsumerStalled" : "ReservationsUnavailable"
        try await VirtualFleet.drill(allowing: [symptom]) { fleet in
            let isBroken = Atomic(false)
            _ = try start(fleet) { _ in if isBroken.load(ordering: .relaxed) { throw VirtualFleet.Trouble() } }
            await fleet.run(minutes: 1)
            if isHandler { isBroken.store(true, ordering: .relaxed) } else { fleet.store.inject(.outage) }
            await fleet.run(minutes: 12)
            fleet.prometheus.expectFiring("ReservationsConsumerFailing")
            #expect(
                !fleet.log.entries(
                    with: "consumer of the feed has had an error", isHandler ? "Trouble" : "cannot be reached"
                )
                .isEmpty)
            isBroken.store(false, ordering: .relaxed)
            fleet.store.heal()
            await fleet.run(minutes: 6)
        }
    }
}
