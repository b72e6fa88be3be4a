import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import Synchronization
import TestSupport
import Testing

@Suite("Many buyers of one item", .timeLimit(.minutes(5)))
struct FlashSaleTests {
    private let shirt = Bucket.counted("shirt")

    /// Counts the claims and reads that reach the store, and can block them.
    private final class Counting: QueueingStoreWrapper {
        let queueing: any QueueingReservationStore = InMemoryReservationStore()
        let (claims, readers) = (Tally(), Tally())
        let reads = Mutex<[Int]>([])
        let (beforeClaim, afterRead) = (Gate(), Gate())

        func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
            claims.add()
            await beforeClaim.wait()
            return try await inner.claim(claim, by: rule)
        }

        func shortages(for claims: [Claim]) async throws(StoreError) -> [[Shortage]] {
            let answers = try await inner.shortages(for: claims)
            reads.withLock { $0.append(claims.count) }
            readers.add(claims.count)
            await afterRead.wait()
            return answers
        }
    }

    private func service(_ store: Counting, _ strategy: Strategy) throws -> ReservationService {
        var configuration = ReservationService.Configuration.patient(strategy)
        configuration.stallTime = .seconds(200)
        return try ReservationService(store: store, configuration: configuration)
    }

    private func buy(_ service: ReservationService, as holder: String) -> Task<String, Never> {
        Task {
            do throws(ReservationError) {
                return try await service.reserve([Line(shirt)], for: holder, key: "k").state.rawValue
            } catch {
                return error.code.name
            }
        }
    }

    private func answers(_ buyers: [Task<String, Never>]) async -> [String: Int] {
        var counts: [String: Int] = [:]
        for buyer in buyers { counts[await buyer.value, default: 0] += 1 }
        return counts
    }

    @Test(
        "Buyers who arrive during a stock read share the next read, which sees their keys and any restock",
        arguments: [false, true])
    func sharedRead(isRestocked: Bool) async throws {
        let store = Counting()
        store.beforeClaim.open()
        try await store.stock(shirt, 1)
        let service = try service(store, .atomic)
        #expect(await buy(service, as: "winner").value == "held")
        #expect(await buy(service, as: "second").value == "out-of-stock")
        let claims = store.claims.value
        let early = buy(service, as: "early")
        try await waitUntil("a read is in progress") { store.readers.value == 1 }
        if isRestocked { try await store.stock(shirt, 50) }
        let buyers = (["winner"] + (1...50).map { "buyer \($0)" }).map { buy(service, as: $0) }
        try await waitUntil("all wait") { service.waitingReaders == 51 }
        store.afterRead.open()
        #expect(await early.value == "out-of-stock")
        #expect(await answers(buyers) == (isRestocked ? ["held": 51] : ["held": 1, "out-of-stock": 50]))
        #expect(store.reads.withLock { $0 } == [1, 51])
        #expect(store.claims.value - claims == (isRestocked ? 51 : 1))
    }

    @Test("A claim for a sold-out item makes one call to the store")
    func doomedClaim() async throws {
        let store = InMemoryReservationStore()
        try await store.stock(shirt, 1)
        _ = try await ReservationService(store: store).reserve([Line(shirt)], for: "ann")
        let calls = Tally()
        var faults = InMemoryReservationStore.Faults()
        faults.before = { _ in
            calls.add()
            return nil
        }
        store.set(faults)
        #expect(await buy(try ReservationService(store: store), as: "bob").value == "out-of-stock")
        #expect(calls.value == 1)
    }

    @Test(
        "Concurrent buyers of taken seats in one hall are each offered the free seats nearest to their choice",
        arguments: [30, 5_000])
    func alternatives(size: Int) async throws {
        let store = InMemoryReservationStore()
        let service = try ReservationService(store: store, configuration: .patient())
        let seats = (0..<size).map { Bucket.seat("hall", "\(10_000 + $0)") }
        let taken = [3, 15, 27]
        try await service.inventory.set(
            seats.indices.map { StockLevel(seats[$0], capacity: taken.contains($0) ? 0 : 1) }, actor: "stock")
        await withDiscardingTaskGroup { group in
            for index in (0..<30).map({ taken[$0 % 3] }) {
                group.addTask {
                    let code = try? await refusalCode { try await service.reserve([Line(seats[index])], for: "ann") }
                    let offered = [-1, 1, -2, 2, -3].map { seats[index + $0] }
                    #expect(code == .seatUnavailable(conflicts: [seats[index]], yours: [], alternatives: offered))
                }
            }
        }
    }

    @Test("A request for a sold-out item is refused without taking a lock or joining a line")
    func soldOut() async throws {
        let store = Counting()
        store.afterRead.open()
        store.beforeClaim.open()
        try await store.stock(shirt, 0)
        try await withQueueRig(store: store) { rig, _ in
            for strategy in [Strategy.locked(rig.locks), .queued(rig.line)] {
                #expect(await buy(try service(store, strategy), as: "ann").value == "out-of-stock")
            }
            #expect(store.claims.value == 0)
            #expect(try await store.requests([RequestName(caller: "ann", key: "k")]) == [nil])
            try await store.stock(shirt, 1)
            #expect(await buy(try service(store, .queued(rig.line)), as: "ann").value == "held")
        }
    }

    @Test("When the last unit is sold, most buyers who wait for the lock are refused without taking it")
    func backlog() async throws {
        let (store, bed) = (Counting(), try LockTestBed())
        store.afterRead.open()
        try await store.stock(shirt, 1)
        let service = try service(store, .locked(bed.locks))
        let buyers = (1...500).map { buy(service, as: "buyer \($0)") }
        try await waitUntil("all have seen the unit") { store.readers.value == 500 }
        store.beforeClaim.open()
        #expect(await answers(buyers) == ["held": 1, "out-of-stock": 499])
        #expect(store.claims.value < 250)
        await bed.shutdown()
    }

    @TaskLocal private static var buyer = ""

    @Test("A custom store sees the task-local values of a buyer who has waited for a turn")
    func taskLocals() async throws {
        let strangers = Tally()
        let store = ScriptedStore { _, claim, _ in
            if claim.holder != Self.buyer { strangers.add() }
            return nil
        }
        try await store.stockShirts(200)
        let service = try ReservationService(store: store, configuration: .patient(.optimistic(attempts: 1)))
        let buyers = (1...200).map { number in Self.$buyer.withValue("\(number)") { buy(service, as: "\(number)") } }
        #expect(await answers(buyers) == ["held": 200])
        #expect(strangers.value == 0)
    }

    @Test("Optimistic claims with overlapping carts take turns, so none conflicts")
    func carts() async throws {
        let store = Counting()
        store.afterRead.open()
        store.beforeClaim.open()
        let buckets = ["a", "b", "c"].map(Bucket.counted)
        for bucket in buckets { try await store.stock(bucket, 1_000) }
        let service = try service(store, .optimistic(attempts: 1))
        // Each non-empty subset of the three buckets, twenty times.
        let buyers = (0..<140).map { number in
            let lines = buckets.indices.filter { (number % 7 + 1) >> $0 & 1 == 1 }.map { Line(buckets[$0]) }
            return Task { try await service.reserve(lines, for: "buyer \(number)") }
        }
        for buyer in buyers { _ = try await buyer.value }
        #expect(try await store.states(of: buckets).map(\.held) == [80, 80, 80])
    }

    @Test("Optimistic claims of one process take turns, and a cancelled one delays no other")
    func turns() async throws {
        let store = Counting()
        store.afterRead.open()
        try await store.stock(shirt, 100)
        let service = try service(store, .optimistic(attempts: 1))
        let first = buy(service, as: "first")
        try await waitUntil("the first buyer has read its version") { store.claims.value == 1 }
        let buyers = (1...150).map { buy(service, as: "buyer \($0)") }
        let leaver = buy(service, as: "leaver")
        leaver.cancel()
        #expect(await leaver.value == "cancelled")
        #expect(store.claims.value == 1)
        store.beforeClaim.open()
        #expect(await answers(buyers + [first]) == ["held": 100, "out-of-stock": 51])
    }
}
