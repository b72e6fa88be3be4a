import RedisLocks
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import SuiteSupport
import Synchronization
import TestSupport
import Testing

@Suite("Tickets of a waiting line", .timeLimit(.minutes(5)))
struct TicketTests {
    @Test(
        "Who is taken out of the line while he waits is told, although nobody comes after him",
        arguments: [true, false])
    func withdrawnWhileWaiting(isHere: Bool) async throws {
        let gate = Gate()
        let store = ProbedQueueStore(InMemoryReservationStore(), closedBy: gate)
        try await withQueueRig(store: store) { rig, _ in
            // Whatever goes wrong: nobody waits there for ever.
            defer { gate.open() }
            try await rig.store.stock(.counted("shirt"), 1)
            let waiting = Task { try await rig.service.reserve([Line(.counted("shirt"))], for: "ann", key: "k") }
            let name = RequestName(caller: "ann", key: "k")
            try await waitUntil("Ann waits") { rig.line.board.observers(of: name) == 1 }
            // In another process, of which this one hears nothing.
            if isHere {
                _ = try await rig.service.withdraw("k", for: "ann")
            } else {
                _ = try await store.withdraw(name, asker: nil)
            }
            gate.open()
            await #expect { try await waiting.value } throws: { ($0 as? ReservationError)?.code == .withdrawn }
            #expect(try await rig.service.withdraw("k", for: "ann") == nil)
        }
    }

    @Test("Who waits in a line that the item has no longer is served when the same request comes again")
    func lineIsGone() async throws {
        let gate = Gate()
        let store = ProbedQueueStore(InMemoryReservationStore(), closedBy: gate)
        try await withQueueRig(store: store) { rig, _ in
            defer { gate.open() }
            try await rig.store.stock(.counted("shirt"), 2)
            _ = try await rig.submit("ann")
            // Another process, or this one after it was started again with another strategy.
            let service = try ReservationService(store: store)
            let held = try await service.reserve([Line(.counted("shirt"))], for: "ann", key: "k")
            #expect(held.state == .held)
            // The line goes on after all, and does not serve her again.
            gate.open()
            #expect(try await rig.outcome(of: "bob") == "held")
            #expect(await rig.reserved("ann") == "held")
            #expect(try await store.states(of: [.counted("shirt")]).map(\.held) == [2])
        }
    }

    @Test("A service without lines says of a request that it waits in one, and takes it out")
    func lineElsewhere() async throws {
        let gate = Gate()
        let store = ProbedQueueStore(InMemoryReservationStore(), closedBy: gate)
        try await withQueueRig(store: store) { rig, _ in
            defer { gate.open() }
            try await rig.store.stock(.counted("shirt"), 1)
            _ = try await rig.submit("ann")
            let service = try ReservationService(store: store)
            await #expect { try await service.ticket("k", for: "ann") } throws: {
                ($0 as? ReservationError)?.code == .lineClosed
            }
            #expect(try await service.withdraw("k", for: "ann") == nil)
            await #expect { try await service.withdraw("other", for: "ann") } throws: {
                ($0 as? ReservationError)?.code == .notFound
            }
            gate.open()
            #expect(try await rig.outcome(of: "bob") == "held")
        }
    }

    @Test("A withdrawal that comes too late returns the reservation")
    func tooLate() async throws {
        try await withQueueRig { rig, _ in
            try await rig.store.stock(.counted("shirt"), 1)
            let ticket = try await rig.submit("ann")
            let held = try await ticket.reservation()
            #expect(try await ticket.withdraw()?.id == held.id)
        }
    }

    @Test("A buyer who stops waiting gives up the place, and gets nothing later")
    func cancelled() async throws {
        let gate = Gate()
        let store = ProbedQueueStore(InMemoryReservationStore(), closedBy: gate)
        try await withQueueRig(store: store) { rig, _ in
            defer { gate.open() }
            try await rig.store.stock(.counted("shirt"), 1)
            let name = RequestName(caller: "ann", key: "k")
            let waiting = Task { try await rig.service.reserve([Line(.counted("shirt"))], for: "ann", key: "k") }
            try await waitUntil("Ann waits") { try await store.requests([name]).first??.state == .waiting }
            waiting.cancel()
            await #expect { try await waiting.value } throws: { ($0 as? ReservationError)?.code == .cancelled }
            try await waitUntil("Ann has left") { try await store.requests([name]).first??.state == .withdrawn }
            gate.open()
            #expect(try await rig.outcome(of: "bob") == "held")
        }
    }

    @Test("A buyer who asks twice, and stops waiting once, still waits")
    func cancelledTwin() async throws {
        let gate = Gate()
        let store = ProbedQueueStore(InMemoryReservationStore(), closedBy: gate)
        try await withQueueRig(store: store) { rig, _ in
            defer { gate.open() }
            try await rig.store.stock(.counted("shirt"), 1)
            let ask = { @Sendable in
                Task { try await rig.service.reserve([Line(.counted("shirt"))], for: "ann", key: "k") }
            }
            let first = ask()
            let name = RequestName(caller: "ann", key: "k")
            try await waitUntil("Ann waits") { rig.line.board.present(in: 0) + rig.line.board.present(in: 1) == [name] }
            let second = ask()
            try await waitUntil("Ann waits twice") { rig.line.board.observers(of: name) == 2 }
            first.cancel()
            _ = try? await first.value
            gate.open()
            #expect(try await second.value.state == .held)
        }
    }

    @Test("A buyer who comes back through another process keeps the place when the first call ends")
    func cancelledElsewhere() async throws {
        let gate = Gate()
        let store = ProbedQueueStore(InMemoryReservationStore(), closedBy: gate)
        let queue = InMemoryReservationQueue()
        try await withQueueRig(store: store, queue: queue) { first, server in
            try await QueueRig.with(store, queue, server, { $0.ownsPartitions = false }) { second in
                defer { gate.open() }
                try await store.stock(.counted("shirt"), 1)
                let lines = [Line(.counted("shirt"))]
                let name = RequestName(caller: "ann", key: "k")
                let one = Task { try await first.service.reserve(lines, for: "ann", key: "k") }
                try await waitUntil("she waits") { first.line.board.observers(of: name) == 1 }
                let two = Task { try await second.service.reserve(lines, for: "ann", key: "k") }
                try await waitUntil("she waits again") { second.line.board.observers(of: name) == 1 }
                one.cancel()
                // The request lives on: to say "cancelled" would be to say that nothing comes of it.
                await #expect { try await one.value } throws: { ($0 as? ReservationError)?.code == .outcomeUnknown }
                // Behind what the end of the first has sent to the store.
                try await waitUntil("her leaving has come to the store") { store.leavings == 1 }
                gate.open()
                #expect(try await two.value.state == .held)
            }
        }
    }

    @Test("Many clicks of one buyer cost one more transaction, and not one each")
    func clicks() async throws {
        let (gate, calls) = (Gate(), Tally())
        let store = ProbedQueueStore(
            InMemoryReservationStore(),
            onEnqueue: { _ in
                calls.add()
                await gate.wait()
                return nil
            })
        try await withQueueRig(store: store) { rig, _ in
            defer { gate.open() }
            try await rig.store.stock(.counted("shirt"), 5)
            let click = { @Sendable in
                Task { try await rig.service.reserve([Line(.counted("shirt"))], for: "ann", key: "k").id }
            }
            var answers = [click()]
            try await waitUntil("the first is being written down") { calls.value == 1 }
            answers += (0..<100).map { _ in click() }
            try await waitUntil("all have come") { rig.line.gathered == 100 }
            gate.open()
            var ids: Set<ReservationID> = []
            for answer in answers { ids.insert(try await answer.value) }
            #expect(ids.count == 1)
            #expect(calls.value == 2)
        }
    }

    @Test("A buyer who has waited too long leaves the line, and is told to come again")
    func waitsTooLong() async throws {
        let gate = Gate()
        let store = ProbedQueueStore(InMemoryReservationStore(), closedBy: gate)
        try await withQueueRig(store: store, { $0.maximumWait = .seconds(1) }) { rig, _ in
            defer { gate.open() }
            try await rig.store.stock(.counted("shirt"), 1)
            await #expect {
                try await rig.service.reserve([Line(.counted("shirt"))], for: "ann", key: "k")
            } throws: { ($0 as? ReservationError)?.code.name == "busy" }
            #expect(try await store.requests([RequestName(caller: "ann", key: "k")]).first??.state == .withdrawn)
            gate.open()
            #expect(try await rig.outcome(of: "bob") == "held")
        }
    }

    @Test("Many who look at their tickets: each is looked up a few times, however long the line")
    func manyTickets() async throws {
        let gate = Gate()
        let store = ProbedQueueStore(InMemoryReservationStore(), closedBy: gate)
        let count = 2_000
        try await withQueueRig(store: store, { $0.maximumBatch = 20 }) { rig, _ in
            defer { gate.open() }
            try await rig.store.stock(.counted("shirt"), 10)
            let tickets = try await withThrowingTaskGroup(of: Ticket.self) { group in
                for buyer in 0..<count { group.addTask { try await rig.submit("buyer-\(buyer)") } }
                return try await group.reduce(into: []) { $0.append($1) }
            }
            async let outcomes = QueueRig.outcomes(tickets)
            try await waitUntil("all look") {
                (0..<2).reduce(0) { $0 + rig.line.board.present(in: $1).count } == count
            }
            gate.open()
            let counts = await outcomes.reduce(into: [:]) { $0[$1, default: 0] += 1 }
            #expect(counts == ["held": 10, "out-of-stock": count - 10])
            #expect(store.requestsAsked < count * 6, "\(store.requestsAsked) look-ups for \(count) tickets")
        }
    }

    @Test("A line that was stopped runs again, and answers buyers who wait then")
    func runsAgain() async throws {
        try await RedisTestServer.with { server in
            let locks = try RedisLocks(.node(server.url), configuration: .patient)
            let rig = try QueueRig(store: InMemoryReservationStore(), queue: InMemoryReservationQueue(), locks: locks)
            try await rig.store.stock(.counted("shirt"), 5)
            for buyer in ["ann", "bob"] {
                let outcome = try await rig.running { try await $0.outcome(of: buyer) }
                #expect(outcome == "held")
                await #expect {
                    try await rig.submit("cid")
                } throws: { ($0 as? ReservationError)?.code == .lineClosed }
            }
            await locks.shutdown()
        }
    }
}
