import Foundation
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import ReservationsSQLite
import TestSupport

/// A released process (Tests/Compatibility/Till) keeps selling while this one migrates their store and sets terms.
struct MixedShop {
    private let store: any QueueingReservationStore
    private let service: ReservationService
    private let commands = Pipe()
    private let answers = Pipe()
    private let shirt = [Line(.counted("shirt"))]

    static func run(till: String) async throws {
        try await withTemporaryDirectory { folder in
            let path = "\(folder)/shop.sqlite"
            try await MixedShop(SQLiteReservationStore.open(path)).run(till, at: path)
        }
        try await PostgreSQLTestCluster.with { cluster in
            try await MixedShop(PostgreSQLReservationStore(url: cluster.url)).run(till, at: cluster.url)
        }
        say("2 passed, 0 failed")
    }

    private init(_ store: any QueueingReservationStore) throws {
        (self.store, service) = (store, try ReservationService(store: store))
    }

    private func run(_ till: String, at place: String) async throws {
        // The process exits when its input is closed, so it cannot outlive this one.
        let process = Process()
        (process.executableURL, process.arguments) = (URL(filePath: till), [place])
        (process.standardInput, process.standardOutput) = (commands, answers)
        try process.run()
        defer { try? commands.fileHandleForWriting.close() }
        try expect("migrate", "migrated")
        try expect("stock", "99")
        try expect("buy ann atomic", "confirmed")
        try await store.migrate()
        try await service.inventory.set(terms: [ItemTerms("shirt", limitPerBuyer: 2)], actor: "test")
        // The release migrates again at its next start, and that must not restore its old SQL functions.
        try expect("migrate", "migrated")
        if let client = (store as? PostgreSQLReservationStore)?.client {
            let rights = try await client.query(
                "SELECT has_function_privilege('public', oid, 'EXECUTE') FROM pg_proc WHERE proname LIKE '%\\_reservations' AND prosecdef"
            )
            try same(rights.values, ["f", "f", "f"], "Whether everybody may call the SQL functions")
        }
        try expect("buy ann atomic", "confirmed")
        let strategies = ["atomic", "optimistic", "pessimistic"]
        for strategy in strategies { try expect("buy ann \(strategy)", "buyer-limit") }
        try await serveInLine("ann")
        try expect("ticket ann", "[0] available")

        try await service.inventory.close("shirt", actor: "test")
        for strategy in strategies { try expect("buy bob \(strategy)", "item-closed") }
        try await service.inventory.reopen("shirt", actor: "test")
        let windows = [
            (SaleWindow(opensAt: Date() + 3_600), "item-not-open"),
            (SaleWindow(opensAt: Date() - 3_600, closesAt: Date() - 1), "item-closed"),
        ]
        for (window, refusal) in windows {
            try await service.inventory.set(terms: [ItemTerms("shirt", window: window)], actor: "test")
            for strategy in strategies { try expect("buy bob \(strategy)", refusal) }
        }
        let open = SaleWindow(opensAt: Date() - 3_600, closesAt: Date() + 3_600)
        try await service.inventory.set(terms: [ItemTerms("shirt", limitPerBuyer: 2, window: open)], actor: "test")
        try expect("buy bob atomic", "confirmed")

        let heard = try await service.feed.page().events.map { "\($0.kind) \($0.reservation.reference ?? "")" }
        try same(
            heard, ["ann", "ann", "bob"].flatMap { ["held payment of \($0)", "confirmed payment of \($0)"] }, "The feed"
        )
        let hold = try await service.reserve(shirt, for: "cid")
        let cart = try await service.orders.change(hold.id, to: shirt + shirt, for: "cid", key: "k")
        try expect("buy cid atomic", "buyer-limit")
        _ = try await service.orders.giveBack(shirt, of: service.confirm(cart.id, for: "cid").id, for: "cid", key: "k")
        try expect("buy cid atomic", "confirmed")
        try await sellSeveralItems()
        try await refusePayment()
        try await shareReturnKeys()
        try expect("audit", "[]")
        try check(try await store.audit(grace: .zero).isClean, "The audit has findings.")
        await store.close()
    }

    /// The release sells twelve items, while this process sells them in batches of several items. Each cart also has
    /// up to three popular extras, so that the batches of both processes overlap. Half of the buyers get their
    /// carts through an edit.
    private func sellSeveralItems() async throws {
        let items: [Bucket] = (0..<12).map { .counted("item \($0)") }
        try await service.inventory.set(items.map { StockLevel($0, capacity: 60) }, actor: "test")
        let extras: [Bucket] = (0..<3).map { .counted("extra \($0)") }
        try await service.inventory.set(
            (extras + [.counted("bag")]).map { StockLevel($0, capacity: 1_000) }, actor: "test")
        try commands.fileHandleForWriting.write(contentsOf: Data("rush\n".utf8))
        let sales: [Reservation] = try await withThrowingTaskGroup(of: [Reservation].self) { [service] group in
            for buyer in 0..<48 {
                group.addTask {
                    var sales: [Reservation] = []
                    for number in 0..<12 {
                        let holder = "buyer \(buyer) \(number)"
                        let index = (buyer + number) % 12
                        let cart = ([items[index]] + extras.prefix(index % 4)).map { Line($0) }
                        let first = buyer.isMultiple(of: 2) ? cart : [Line(.counted("bag"))]
                        do {
                            let id = try await service.reserve(first, for: holder, key: "k").id
                            let change = try await service.orders.editCart(id, for: holder, key: "k") { $0 = cart }
                            sales.append(try await service.confirm(change.order.current.id, for: holder))
                        } catch let error as ReservationError where error.code.name == "out-of-stock" {}
                    }
                    return sales
                }
            }
            return try await group.reduce(into: []) { $0 += $1 }
        }
        // Together they ask for 64 of each item's 60 units.
        let said = String(decoding: answers.fileHandleForReading.availableData, as: UTF8.self)
        try same(said, "\(720 - sales.count)\n", "What the release has sold")
        try same(Set(try await store.states(of: items).map(\.sold)), [60], "Sold units")
        try same(try await store.states(of: extras).map(\.sold), [540, 360, 180], "Sold extras")
        let batches = Dictionary(grouping: sales, by: \.createdAt).values
        try check(batches.contains { Set($0.map(\.lines)).count > 1 }, "No batch had several items.")
        try check(batches.contains { $0.count { $0.replaces != nil } > 1 }, "No batch had several edits.")
    }

    private func refusePayment() async throws {
        let claim = Claim(
            id: .make(), holder: "dan", cart: Cart(trusted: shirt), ttl: .milliseconds(1), totalHold: .seconds(1),
            maximumLiveHolds: nil, request: nil)
        _ = try await store.claim(claim, by: .atomic)
        try await waitUntil("the hold has expired") { try await service.status(claim.id, for: "dan").state == .expired }
        try same(try await service.applyPayment("환불", to: claim.id, for: "dan"), .refused(.expired), "The verdict")
        try expect("late \(claim.id) 환불", "hold-expired")
        try expect("late \(claim.id) second", "confirmed")
        let sale = try await service.status(claim.id, for: "dan")
        try same(try await service.applyPayment("second", to: claim.id, for: "dan"), .sold(sale), "The verdict")
    }

    /// Each process repeats the returns and exchanges of the other.
    private func shareReturnKeys() async throws {
        let (vase, orders) = (Bucket.counted("vase"), service.orders)
        try await service.inventory.set([StockLevel(vase, capacity: 9)], actor: "test")
        for isOurs in [true, false] {
            let hold = try await service.reserve([Line(vase, quantity: 3)], for: "eve")
            var current = try await service.confirm(hold.id, for: "eve").id
            for (key, command, difference) in [("1", "return 1", -1), ("2", "exchange 4", 2), ("3", "return", -4)] {
                let words = command.split(separator: " ").map(String.init)
                let request = ([words[0], "\(current)", key] + words.dropFirst()).joined(separator: " ")
                if !isOurs { _ = try ask(request) }
                let change = try await orders.editSale(hold.id, for: "eve", key: key) { $0[vase] += difference }
                try same(change.added[vase] - change.removed[vase], difference, "The change of '\(command)'")
                current = change.order.current.id
                try expect(request, "\(current)")
            }
            try same(try await orders.history(of: hold.id, for: "eve").count, 3, "The reservations")
        }
    }

    private func serveInLine(_ holder: String) async throws {
        let key = RequestKey(caller: holder, key: "k", operation: "reserve", fingerprint: "f")
        let claim = Claim(
            id: .make(), holder: holder, cart: Cart(trusted: shirt), ttl: .seconds(600), totalHold: .seconds(600),
            maximumLiveHolds: nil, request: key)
        _ = try await store.enqueue([claim], in: 0, limits: IntakeLimits(waiting: 1, perCaller: 1))
        _ = try await store.takePartition(0, token: 1)
        _ = try await store.decide(
            QueueBatch(partition: 0, token: 1, from: .start, through: QueuePosition(1), turns: [.init(key.name)]))
    }

    /// An answer is one short write, which a pipe does not split.
    private func ask(_ command: String) throws -> String {
        try commands.fileHandleForWriting.write(contentsOf: Data("\(command)\n".utf8))
        return String(decoding: answers.fileHandleForReading.availableData, as: UTF8.self)
    }

    private func expect(_ command: String, _ answer: String, line: Int = #line) throws {
        try same(try ask(command), "\(answer)\n", "On \(type(of: store)), '\(command)'", line: line)
    }
}
