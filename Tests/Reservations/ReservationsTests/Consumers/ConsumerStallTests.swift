import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import TestSupport
import Testing

@Suite("A consumer that cannot go on", .timeLimit(.minutes(5)))
struct ConsumerStallTests {
    @Test("A leader without its store resigns after 15 s", arguments: [ConsumerFleet.Health.failing, .hanging])
    func lostStore(health: ConsumerFleet.Health) async throws {
        try await ConsumerFleet.with { fleet, bed in
            let leader = try await fleet.start()
            let standby = try await fleet.start()
            leader.store.withLock { $0 = health }
            try await fleet.hold("ann")
            await bed.advance(by: .seconds(14))
            #expect(fleet.handled == [])
            await bed.advance(by: .seconds(5))
            #expect(standby.handled.withLock { $0 } == ["ann"] && leader.warnings(with: "resigns").count == 1)
            #expect(leader.warnings(with: "has had an error").count <= 2)
        }
    }

    @Test("If the handler fails in one process, another one gets its turn")
    func failingInOne() async throws {
        try await ConsumerFleet.with { fleet, bed in
            try await fleet.start().handler.withLock { $0 = .failing }
            let standby = try await fleet.start()
            try await fleet.hold("ann", "bob")
            await bed.advance(by: .seconds(40))
            #expect(standby.handled.withLock { $0 } == ["ann", "bob"] && standby.warnings.isEmpty)
        }
    }

    @Test("A handler that takes long to fail gives way after its first error")
    func failingSlowly() async throws {
        try await ConsumerFleet.with { fleet, bed in
            _ = try await fleet.start { _ in
                try await ConsumerFleet.work(for: 20, on: bed)
                throw StoreError(.failed, "The mail server has not answered.")
            }
            _ = try await fleet.start()
            try await fleet.hold("ann")
            await bed.advance(by: .seconds(23))
            #expect(fleet.handled == ["ann"])
        }
    }

    @Test("After a move, a handler that ignores its cancellation costs its process the lock")
    func uncancellable() async throws {
        try await ConsumerFleet.with { fleet, bed in
            try await fleet.hold("ann", "bob")
            let leader = try await fleet.start { _ in
                await Task(executorPreference: bed.executor) { try? await ConsumerFleet.work(for: 15, on: bed) }.value
            }
            let standby = try await fleet.start()
            let feed = fleet.service.feed
            try await feed.moveConsumer("mail", from: "0", to: feed.page(limit: 1).bookmark)
            await bed.advance(by: .seconds(7))
            #expect(standby.handled.withLock { $0 } == ["bob"] && leader.warnings(with: "ignores").count == 1)
        }
    }

    @Test("An event that fails everywhere is retried about twice a minute, and every process warns")
    func failingInAll() async throws {
        try await ConsumerFleet.with { fleet, bed in
            let all = try await [fleet.start(), fleet.start(), fleet.start()]
            for process in all { process.handler.withLock { $0 = .failing } }
            try await fleet.hold("ann")
            await bed.advance(by: .seconds(120))
            let before = all.map(\.attempts.value).reduce(0, +)
            await bed.advance(by: .seconds(120))
            #expect(all.map(\.attempts.value).reduce(0, +) - before == 4)
            #expect(all.allSatisfy { $0.warnings(with: "is stalled at").count == 4 && $0.lag ?? 0 > 235 })
            #expect(all.allSatisfy { $0.stall ?? 0 > 230 })
        }
    }

    @Test("A handler that hangs is blamed for its own event, and a move cancels it and skips the event")
    func hang() async throws {
        try await ConsumerFleet.with { fleet, bed in
            try await fleet.hold("ann", "bob", "cid", "dan")
            let work: @Sendable (String) async throws -> Void = {
                if $0 == "cid" { try await ConsumerFleet.work(for: 9_999, on: bed) }
            }
            let all = try await [fleet.start(work: work), fleet.start(work: work)]
            await bed.advance(by: .seconds(29))
            #expect(all.allSatisfy { $0.warnings.isEmpty && $0.lag ?? 0 > 25 })
            await bed.advance(by: .seconds(8))
            let status = try #require(try await fleet.service.feed.status(ofConsumer: "mail"))
            let event = try #require(status.oldestWaitingEvent)
            #expect(event.actor == "cid")
            #expect(
                all.allSatisfy { $0.warnings.map { $0.metadata["reservation"] } == ["\(event.reservation.id)"] })
            let token = try await fleet.store.position(ofConsumer: "mail")?.token
            try await fleet.service.feed.moveConsumer("mail", from: status.bookmark, to: event.bookmark)
            #expect(try await fleet.store.position(ofConsumer: "mail")?.token == token)
            await bed.advance(by: .seconds(8))
            #expect(
                fleet.handled == ["ann", "bob", "dan"] && all.allSatisfy { $0.lag == 0 && $0.warnings.count == 1 })
        }
    }

    @Test("A leader follows a move within seconds, while it is idle or pauses", arguments: [false, true])
    func move(isPausing: Bool) async throws {
        try await ConsumerFleet.with { fleet, bed in
            try await fleet.hold("ann", "bob")
            _ = try await fleet.start { if isPausing, $0 == "bob" { throw CancellationError() } }
            await bed.advance(by: .seconds(40))
            let feed = fleet.service.feed
            try await feed.moveConsumer("mail", from: #require(await feed.status(ofConsumer: "mail")).bookmark, to: "0")
            await bed.advance(by: .seconds(4))
            #expect(fleet.handled.count { $0 == "ann" } == 2)
        }
    }

    @Test("A move changes nothing unless the name and both bookmarks are right")
    func badMoves() async throws {
        try await ConsumerFleet.with { fleet, bed in
            try await fleet.hold("ann")
            _ = try await fleet.start()
            await bed.advance(by: .seconds(2))
            let feed = fleet.service.feed
            let status = try #require(try await feed.status(ofConsumer: "mail"))
            let moves = [
                ("post", status.bookmark, "0"), ("mail", "0", "0"), ("mail", status.bookmark, "x"),
                ("mail", status.bookmark, "999"), ("mail", status.bookmark, "b1-9d0afa8aa2df08fe"),
            ]
            for (name, expected, bookmark) in moves {
                let error = await #expect(throws: ReservationError.self) {
                    try await feed.moveConsumer(name, from: expected, to: bookmark)
                }
                #expect(error?.code.name == "invalid-request")
            }
            #expect(try await feed.status(ofConsumer: "mail") == status && status.oldestWaitingEvent == nil)
            #expect(try await feed.status(ofConsumer: "post") == nil)
        }
    }

    @Test("The second store with the same consumer is told who has the lock")
    func twoStores() async throws {
        try await ConsumerFleet.with { first, bed in
            let leader = try await first.start()
            try await ConsumerFleet.with(on: bed) { second in
                let starving = try await second.start()
                try await second.hold("ann")
                await bed.advance(by: .seconds(37))
                let holders = starving.warnings(with: "its name is a lock").map { "\($0.metadata["holder"] ?? "")" }
                #expect(holders.count == 1 && holders[0].hasPrefix("process ") && leader.warnings.isEmpty)
            }
        }
    }

    @Test("A backlog that moves gets no warning, and an idle consumer writes nothing")
    func backlog() async throws {
        try await ConsumerFleet.with { fleet, bed in
            try await fleet.hold("ann", "bob", "cid", "dan")
            await bed.advance(by: .seconds(100))
            let leader = try await fleet.start { _ in try await ConsumerFleet.work(for: 25, on: bed) }
            let standby = try await fleet.start()
            await bed.advance(by: .seconds(90))
            #expect(standby.lag ?? 0 > 180 && standby.stall ?? .infinity < 30)
            await bed.advance(by: .seconds(15))
            let saves = fleet.saves.value
            await bed.advance(by: .seconds(40))
            #expect(fleet.handled.count == 4 && fleet.saves.value == saves && standby.lag == 0 && standby.stall == 0)
            #expect(leader.warnings.isEmpty && standby.warnings.isEmpty)
        }
    }

    private enum Fault: CaseIterable { case store, handler, redis, freeze, lostLease, skip, replay }

    @Test(
        "Through random faults, each event is handled or skipped, and each stall is named",
        arguments: 0..<3 as Range<UInt64>)
    func randomFaults(seed: UInt64) async throws {
        try await ConsumerFleet.with { fleet, bed in
            var generator = SeededGenerator(seed: seed)
            let all = try await [fleet.start(), fleet.start(), fleet.start()]
            let feed = fleet.service.feed
            var skipped: Set<String> = []
            for round in 0..<16 {
                if Bool.random(using: &generator) { fleet.heal() }
                try await fleet.hold("\(round)")
                let victims = all.shuffled(using: &generator).prefix(.random(in: 1...3, using: &generator))
                let health: ConsumerFleet.Health = Bool.random(using: &generator) ? .failing : .hanging
                let status = try #require(try await feed.status(ofConsumer: "mail"))
                let oldest = try #require(status.oldestWaitingEvent)
                switch Fault.allCases[.random(in: Fault.allCases.indices, using: &generator)] {
                case .store: for process in victims { process.store.withLock { $0 = health } }
                case .handler: for process in victims { process.handler.withLock { $0 = health } }
                case .redis: bed.nodes[0].inject(.unreachable)
                case .freeze: await bed.standStill(for: .seconds(35))
                case .lostLease: bed.nodes[0].expire("mail")
                case .skip:
                    try await feed.moveConsumer("mail", from: status.bookmark, to: oldest.bookmark)
                    skipped.insert(oldest.actor)
                case .replay: try await feed.moveConsumer("mail", from: status.bookmark, to: "0")
                }
                let before = try await feed.status(ofConsumer: "mail")
                await bed.advance(by: .seconds(40))
                guard try await feed.status(ofConsumer: "mail") == before, let event = before?.oldestWaitingEvent else {
                    continue
                }
                for process in all where process.store.withLock({ $0 == .well }) {
                    let named = process.warnings(with: "is stalled").map { $0.metadata["reservation"] }
                    #expect(named.contains("\(event.reservation.id)") && process.lag ?? 0 > 30, "in round \(round)")
                }
            }
            fleet.heal()
            await bed.advance(by: .seconds(70))
            #expect(skipped.union(fleet.handled) == Set((0..<16).map { "\($0)" }))
            #expect(all.allSatisfy { $0.lag == 0 })
        }
    }
}
