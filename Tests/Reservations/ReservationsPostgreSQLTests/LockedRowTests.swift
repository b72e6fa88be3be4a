import PostgreSQLSupport
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

/// Locks do not time out here, and the other transaction ends only after the tested calls. A call that waited for it
/// would hang.
@Suite("Calls while another transaction keeps rows locked", .serialized, .timeLimit(.minutes(5)))
struct LockedRowTests {
    private static let lock = "SELECT FROM bucket WHERE item LIKE 'locked%' FOR UPDATE"

    private func claim(_ buckets: Bucket..., by holder: String) -> Claim {
        Claim(
            id: .make(), holder: holder, cart: Cart(trusted: buckets.map { Line($0) }), ttl: .seconds(600),
            totalHold: .seconds(600), maximumLiveHolds: 9,
            request: RequestKey(caller: holder, key: "click", operation: "reserve", fingerprint: "f"))
    }

    @Test("A batch neither grants nor refuses claims on a skipped bucket, and takes no units from neighbouring buckets")
    func skipped() async throws {
        try await withPatientShop { shop, store, bystander in
            var stocked: [Bucket] = []
            for item in ["locked 1", "a", "locked 2", "b", "locked 3"] { stocked.append(try await shop.stock(item, 1)) }
            let items = stocked
            let claims = [0, 2, 4, 1].map { claim(items[$0], by: "buyer \($0)") }
            let carts = [claim(items[3], items[4], by: "cart"), claim(items[3], by: "last")]
            let answers = try await bystander.during([Self.lock], commits: false) {
                try await store.attempt(batch: claims + carts, by: .atomic, mode: .skip)
                    + store.attempt(batch: [claims[0]], by: .atomic, mode: .skip)
            }
            #expect(answers.map { $0 != nil } == [false, false, false, true, false, true, false])
            #expect(try await store.states(of: items).map(\.held) == [1, 1, 0, 0, 0])
            #expect(try await !store.hasRequest(RequestName(caller: "cart", key: "click")))
        }
    }

    @Test(
        "A batch of several items does not wait for a locked holder or key",
        arguments: [
            "SELECT pg_advisory_xact_lock(holder_lock('ann'))",
            "SELECT begin_request('ann', 'click', 'reserve', 'f', gen_random_uuid(), NULL)",
        ])
    func holderOrKey(statement: String) async throws {
        try await withPatientShop { shop, store, bystander in
            let claim = claim(try await shop.stock("a", 1), by: "ann")
            let answers = try await bystander.during([statement], commits: false) {
                try await store.attempt(batch: [claim], by: .pessimistic(lockTimeout: .seconds(400)), mode: .skip)
            }
            #expect(answers == [nil])
        }
    }

    @Test("A batch of confirmations and the sweeper both skip the holds on a locked bucket")
    func confirmationsAndSweeper() async throws {
        try await withPatientShop { shop, store, bystander in
            let items = [try await shop.stock("locked", 9), try await shop.stock("free", 9)]
            var confirmations: [Resolution] = []
            for item in items {
                try await shop.outlive(shop.hold(Line(item)))
                let hold = try await shop.hold(Line(item))
                let key = RequestKey(caller: "ann", key: item.item, operation: "confirm", fingerprint: "f")
                confirmations.append(Resolution(id: hold.id, holder: "ann", kind: .confirm, actor: "ann", request: key))
            }
            try await bystander.during([Self.lock], commits: false) { [confirmations] () async throws in
                #expect(
                    try await store.resolve(batch: confirmations, mode: .skip).map { $0 != nil } == [false, true])
                #expect(try await store.expire(nil, limit: 1).map(\.lines) == [[Line(items[1])]])
            }
            #expect(try await !store.hasRequest(RequestName(caller: "ann", key: "locked")))
            #expect(try await shop.service.sweep() == 1)
        }
    }

    @Test(
        "Buyers of an unlocked item are not delayed, even if more items are locked than there are connections",
        arguments: ["hold", "confirm", "cancel", "return", "change", "restock"])
    func manyLocked(call: String) async throws {
        try await withPatientShop { shop, _, bystander in
            let free = try await shop.stock("free", 99)
            var holds: [Reservation] = []
            for number in 0..<25 {
                // Each cart also contains the unlocked item, which comes first in lock order.
                let lines = [Line(free), Line(try await shop.stock("locked \(number)", 9))]
                let hold = try await shop.service.reserve(lines, for: "buyer \(number)", key: "first")
                holds.append(call == "return" ? try await shop.confirm(hold) : hold)
            }
            let blocked = try await bystander.during([Self.lock], commits: false) { [holds] in
                let tasks = holds.map { hold in Task { try await Self.perform(call, on: hold, in: shop.service) } }
                try await waitUntil("blocked calls use all connections that may wait for rows") {
                    let sql =
                        "SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND application_name = current_setting('application_name')"
                    return try await bystander.client.query(sql).affected >= 6
                }
                let changed = try await shop.change(shop.hold(Line(free)), to: Line(free, quantity: 2))
                let sale = try await shop.confirm(changed)
                #expect(try await shop.service.giveBack(sale.id, for: "ann").state == .returned)
                return tasks
            }
            for task in blocked { try await task.value }
        }
    }

    private static func perform(_ call: String, on hold: Reservation, in service: ReservationService) async throws {
        let locked = hold.lines[1]
        switch call {
        case "hold": _ = try await service.reserve(hold.lines, for: hold.holder, key: "second")
        case "confirm": _ = try await service.confirm(hold.id, for: hold.holder, key: "payment")
        case "cancel": _ = try await service.cancel(hold.id, for: hold.holder)
        case "return": _ = try await service.giveBack(hold.id, for: hold.holder)
        case "change":
            _ = try await service.orders.change(hold.id, to: [hold.lines[0]], for: hold.holder, key: "change")
        default: try await service.restock(locked.bucket, by: 1, actor: "stock", key: "delivery")
        }
    }

    @Test("Under `locked`, a cart that waits for a row holds no lease on its other item")
    func lease() async throws {
        try await withPatientShop { shop, store, bystander in
            let bed = try LockTestBed()
            var configuration = ReservationService.Configuration()
            configuration.strategy = .locked(bed.locks)
            let service = try ReservationService(store: store, configuration: configuration)
            let cart = [Line(try await shop.stock("free", 9)), Line(try await shop.stock("locked", 9))]
            let blocked = try await bystander.during([Self.lock], commits: false) { () async throws in
                let blocked = try await bystander.start(until: "transactionid") {
                    try await service.reserve(cart, for: "bob")
                }
                #expect(try await service.reserve([cart[0]], for: "ann").state == .held)
                return blocked
            }
            #expect(try await blocked.value.state == .held)
            await bed.shutdown()
        }
    }

    @Test("An expired hold on a locked bucket does not keep other expired holds from being released")
    func expiredCart() async throws {
        try await withPatientShop { shop, _, bystander in
            let free = try await shop.stock("free", 2)
            try await shop.outlive(shop.hold(Line(free), Line(shop.stock("locked", 1))))
            try await shop.outlive(shop.hold(Line(free)))
            let hold = try await bystander.during([Self.lock], commits: false) {
                try await shop.hold(Line(free), by: "bob")
            }
            #expect(hold.state == .held)
        }
    }

    @Test(
        "The choice of best seats notices seats that a slow transaction has put on sale or withdrawn",
        arguments: [true, false])
    func slowImport(isAdding: Bool) async throws {
        try await withPatientShop { shop, store, bystander in
            let other = try await shop.stock("other", 9)
            let seats = (0..<60).map { row in
                let location = SeatLocation(row: "\(row)", position: 1, rowOrder: row)
                return StockLevel(.seat("hall", "\(100 + row)"), capacity: isAdding && row < 40 ? 0 : 1, at: location)
            }
            try await shop.service.inventory.set(seats, actor: "stock")
            let best = { @Sendable () async throws -> Int in
                let hold = try await shop.service.reserve(
                    best: BestSeats("hall", count: 1), for: "ann", key: "\(ReservationID.make())")
                _ = try await shop.service.cancel(hold.id, for: "ann")
                return Int(hold.lines[0].bucket.label) ?? 0
            }
            #expect(try await best() == (isAdding ? 140 : 100))
            let change = """
                SELECT restock('seat', 'hall', n::text, '', \(isAdding ? 1 : -1), 1, 'x', NULL, NULL, NULL, NULL)
                FROM generate_series(100, 139) n
                """
            try await bystander.during([change], commits: true) {
                // Add a ledger entry after the gap, dated as if the transaction were slow. The refused request then
                // moves the hall's cursor past the gap.
                _ = try await store.client.query(
                    "INSERT INTO ledger (bucket_id, phase, kind, actor, at) SELECT id, 0, 'stock', 'x', now() - interval '9 s' FROM bucket WHERE item = $1",
                    [other.item])
                _ = try await store.client.query(
                    "UPDATE bucket SET version = version + 1 WHERE item = $1", [other.item])
                _ = try? await shop.service.reserve(best: BestSeats("hall", count: 2), for: "ann", key: "pair")
            }
            try await waitUntil("the best seat is offered") { try await best() == (isAdding ? 100 : 140) }
        }
    }
}
