import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ServiceLifecycle
import TestSupport
import Testing

@Suite("Drills in which no alert may fire", .timeLimit(.minutes(10)))
struct QuietDrills {
    /// The sweeper, a job, a leader and a consumer.
    private func services(of app: VirtualFleet.App, in fleet: VirtualFleet, handlerTime: Int = 0) throws
        -> [any Service]
    {
        [
            app.service,
            try app.locks.jobService("sync", schedule: .every(.seconds(60))) { _, _ in try await fleet.work(for: 10) },
            try app.locks.leaderService("indexer") { _ in
                while !Task.isShuttingDownGracefully { try await fleet.work(for: 5) }
            },
            try app.service.feed.consumer("receipts", locks: app.locks, from: .beginning) { _ in
                try await fleet.work(for: handlerTime)
            },
        ]
    }

    private func expectCaughtUp(_ app: VirtualFleet.App) async throws {
        let status = try #require(try await app.service.feed.status(ofConsumer: "receipts"))
        #expect(status.oldestWaitingEvent == nil)
    }

    @Test("A deployment that lets each run finish, and restarts a node", arguments: [true, false])
    func deployment(keepsInstances: Bool) async throws {
        try await VirtualFleet.drill(nodes: 3) { fleet in
            func all(of app: VirtualFleet.App) throws -> [any Service] {
                try services(of: app, in: fleet) + [fleet.buyers(of: app), fleet.locking(in: app)]
            }
            try fleet.startTwo(services: all)
            await fleet.run(minutes: 2)
            await fleet.bed.advance(by: .seconds(3))
            for instance in ["a", "b"] {
                try await fleet.stop(instance)
                try fleet.start(keepsInstances ? instance : "new-\(instance)", services: all)
                await fleet.run(minutes: 1)
            }
            fleet.bed.nodes[0].restart()
            await fleet.run(minutes: 16)
            #expect(try await fleet.bed.locks.status(of: "sync").lastRun?.occurrence == 1_767_225_600_000 + 20 * 60_000)
        }
    }

    @Test("A leader whose renewals are sometimes late")
    func lateRenewals() async throws {
        try await VirtualFleet.drill { fleet in
            let app = try fleet.start("a") { app in
                [try app.locks.leaderService("indexer") { _ in try await fleet.work(for: 86_400) }]
            }
            for _ in 0..<8 {
                await fleet.run(minutes: 2)
                fleet.bed.nodes[0].inject(.loseReply, into: [.extend], times: 1)
            }
            await fleet.run(minutes: 1)
            try await waitUntil("the late renewals are counted") {
                try app.metrics.expectCounter("redis_locks_renewals_total", [("outcome", "failed")]).totalValue == 8
            }
        }
    }

    @Test("A shutdown that hangs or throws fails a drill", arguments: [true, false])
    func badShutdown(hangs: Bool) async throws {
        struct Stubborn: Service {
            let end: @Sendable () async throws -> Void

            func run() async throws {
                try await gracefulShutdown()
                try await end()
            }
        }
        try await VirtualFleet.drill { fleet in
            let service = Stubborn {
                if hangs { try await fleet.work(for: 86_400) } else { throw VirtualFleet.Trouble() }
            }
            try fleet.startTwo { _ in [service] }
            await fleet.run(minutes: 1)
            let error = await #expect(throws: (any Error).self) { try await fleet.stop("a") }
            #expect(hangs ? error is VirtualFleet.Hang : error is VirtualFleet.Trouble)
            await fleet.run(minutes: 1)
        }
    }

    @Test("A flash sale that sells out", arguments: [true, false])
    func flashSale(isLocked: Bool) async throws {
        try await VirtualFleet.drill { fleet in
            try await fleet.store.stock(.counted("ticket"), 300)
            let sold = Tally()
            let apps = try fleet.startTwo(isLocked: isLocked) { app in
                let rush = VirtualFleet.Routine(locks: app.locks) {
                    await withDiscardingTaskGroup { group in
                        for _ in 0..<50 {
                            group.addTask {
                                let hold = try? await app.service.reserve(
                                    [Line(.counted("ticket"))], for: fleet.newBuyer, key: "click")
                                guard let hold, (try? await app.service.confirm(hold.id, for: hold.holder)) != nil
                                else { return }
                                sold.add()
                            }
                        }
                    }
                }
                return try services(of: app, in: fleet) + [rush]
            }
            await fleet.run(minutes: 12)
            #expect(sold.value == 300)
            try await expectCaughtUp(apps[0])
        }
    }

    @Test("A backlog of two hours that shrinks")
    func backlog() async throws {
        try await VirtualFleet.drill { fleet in
            let service = try ReservationService(store: fleet.store)
            for _ in 0..<120 {
                let hold = try await service.reserve(VirtualFleet.shirt, for: fleet.newBuyer, key: "click")
                try await service.confirm(hold.id, for: hold.holder)
                await fleet.bed.advance(by: .seconds(60))
            }
            let apps = try fleet.startTwo { try services(of: $0, in: fleet, handlerTime: 10) }
            await fleet.run(minutes: 42)
            try await expectCaughtUp(apps[0])
        }
    }

    @Test("A payment for a changed cart, which the backend repeats every minute")
    func changedCart() async throws {
        try await VirtualFleet.drill { fleet in
            let app = try fleet.startTwo()[0]
            let (first, next) = try await fleet.call(in: app) {
                let first = try await app.service.reserve(VirtualFleet.shirt, for: "ann", key: "click")
                let more = [Line(.counted("shirt"), quantity: 2)]
                return (first, try await app.service.orders.change(first.id, to: more, for: "ann", key: "more"))
            }
            for _ in 0..<15 {
                let error = await #expect(throws: ReservationError.self) {
                    try await fleet.call(in: app) {
                        try await app.service.applyPayment("pay", to: first.id, for: "ann")
                    }
                }
                #expect(error?.heldSuccessor == next.id)
                await fleet.run(minutes: 1)
            }
        }
    }

    @Test("A handler that takes 45 s for each event")
    func slowHandler() async throws {
        try await VirtualFleet.drill { fleet in
            let app = try fleet.startTwo { try services(of: $0, in: fleet, handlerTime: 45) }[0]
            for _ in 0..<10 {
                try await fleet.call(in: app) {
                    let hold = try await app.service.reserve(VirtualFleet.shirt, for: fleet.newBuyer, key: "click")
                    try await app.service.confirm(hold.id, for: hold.holder)
                }
            }
            await fleet.run(minutes: 17)
            try await expectCaughtUp(app)
        }
    }

    @Test("An idle night of eight hours")
    func idleNight() async throws {
        try await VirtualFleet.drill { fleet in
            try fleet.startTwo { try services(of: $0, in: fleet) }
            await fleet.run(minutes: 8 * 60)
            #expect(fleet.log.entries.allSatisfy { $0.level < .warning })
        }
    }
}
