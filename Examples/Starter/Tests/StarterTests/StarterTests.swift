import Hummingbird
import RedisLocks
import RedisLocksTesting
import Reservations
import ServiceLifecycle
import Testing

@testable import Starter

/// These tests need no server: Redis, the reservation store and the documents are all in memory.
@Suite(.timeLimit(.minutes(5)))
struct StarterTests {
    private let store = InMemoryReservationStore()

    @Test("A hold is confirmed once, and the last ticket is not sold twice")
    func selling() async throws {
        try await withShop { shop, _ in
            let hold = try await post(shop, "/holds", #"{"buyer": "ann", "quantity": 10, "key": "1"}"#)
            #expect(hold.status == .ok)
            #expect(try await post(shop, "/holds", #"{"buyer": "ann", "quantity": 10, "key": "1"}"#).id == hold.id)
            #expect(try await post(shop, "/holds", #"{"buyer": "bob", "quantity": 1, "key": "1"}"#).status == .conflict)

            let confirm = "/holds/\(try #require(hold.id))/confirm"
            #expect(
                try await post(shop, confirm, #"{"buyer": "bob", "payment": "p1", "amount": 200}"#).status == .notFound)
            for (payment, verdict) in [("p1", "sold"), ("p2", "already-sold")] {
                let reply = try await post(shop, confirm, #"{"buyer": "ann", "payment": "\#(payment)", "amount": 200}"#)
                #expect(reply.status == .ok && reply.body == #"{"verdict":"\#(verdict)"}"#)
            }
            #expect(try await post(shop, "/report").body == "Tickets sold: 10")
            #expect(try await post(shop, "/stock", method: .get).body.contains(#""sold":10"#))
        }
    }

    @Test("A changed cart keeps its id, and only a payment of its price buys it")
    func changedCart() async throws {
        try await withShop { shop, _ in
            let id = try #require(try await post(shop, "/holds", #"{"buyer": "ann", "quantity": 1, "key": "1"}"#).id)
            #expect(try await post(shop, "/holds/\(id)", #"{"buyer": "ann", "quantity": 3, "key": "2"}"#).id == id)
            for (amount, status) in [(20, HTTPResponse.Status.serviceUnavailable), (60, .ok)] {
                let payment = #"{"buyer": "ann", "payment": "p\#(amount)", "amount": \#(amount)}"#
                #expect(try await post(shop, "/holds/\(id)/confirm", payment).status == status)
            }
            #expect(try await post(shop, "/report").body == "Tickets sold: 3")
        }
    }

    @Test("A changed cart is extended and cancelled by its first id")
    func cancelledCart() async throws {
        try await withShop { shop, _ in
            let id = try #require(try await post(shop, "/holds", #"{"buyer": "ann", "quantity": 1, "key": "1"}"#).id)
            #expect(try await post(shop, "/holds/\(id)", #"{"buyer": "ann", "quantity": 10, "key": "2"}"#).id == id)
            #expect(try await post(shop, "/holds/\(id)/extend", #"{"buyer": "ann"}"#).status == .ok)
            #expect(try await post(shop, "/holds/\(id)/cancel", #"{"buyer": "ann"}"#).id == id)
            #expect(try await post(shop, "/holds", #"{"buyer": "bob", "quantity": 10, "key": "1"}"#).status == .ok)
        }
    }

    @Test("An invalid request gets 422, and an outage of the store gets 503")
    func errors() async throws {
        try await withShop { shop, _ in
            let invalid = try await post(shop, "/holds", #"{"buyer": "ann", "quantity": 0, "key": "1"}"#)
            #expect(invalid.status == .unprocessableContent)
            store.inject(.outage)
            let outage = try await post(shop, "/holds", #"{"buyer": "ann", "quantity": 1, "key": "1"}"#)
            #expect(outage.status == .serviceUnavailable && outage.retryAfter != nil)
        }
    }

    @Test("The report gets 503 while another process holds its lock")
    func lockedReport() async throws {
        try await withShop { shop, bed in
            bed.hold("report")
            let reply = try await bed.advanceUntilDone { try await post(shop, "/report") }
            #expect(reply.status == .serviceUnavailable)
        }
    }

    @Test("A process that has lost its lock cannot overwrite the report")
    func fencing() async throws {
        try await withShop { shop, bed in
            let paused = try await bed.makeClient().acquire("report")
            bed.nodes[0].expire("report")
            let report = try await shop.updateReport()
            await #expect(throws: StaleFence.self) {
                try await shop.documents.save("stale", as: "report", token: paused.fencingToken)
            }
            #expect(try await shop.documents.load("report") == report)
        }
    }

    @Test("The job catches up at its start, and runs again at 03:00 in Berlin")
    func nightlyJob() async throws {
        try await withShop { shop, bed in
            let (reports, published) = AsyncStream<String>.makeStream()
            async let _ = shop.nightlyReports { published.yield($0) }.run()
            #expect(await reports.first { _ in true } == "Tickets sold: 0")
            await bed.advance(by: .seconds(2 * 3600 - 1))
            try await sell(shop, to: "ann")
            await bed.advance(by: .seconds(1))
            #expect(await reports.first { _ in true } == "Tickets sold: 1")
        }
    }

    @Test("Each sale gets a receipt, unless it has been returned")
    func receipts() async throws {
        try await withShop { shop, _ in
            _ = try await shop.reservations.giveBack(sell(shop, to: "eve"), for: "eve")
            let (receipts, sent) = AsyncStream<ReservationID>.makeStream()
            async let _ = shop.followSales { sent.yield($0.id) }.run()
            for buyer in ["ann", "bob"] {
                let sale = try await sell(shop, to: buyer)
                #expect(await receipts.first { _ in true } == sale)
            }
        }
    }

    private func withShop(_ test: @Sendable (Shop, LockTestBed) async throws -> Void) async throws {
        try await LockTestBed.with { bed in
            let shop = try Shop(
                locks: bed.locks, reservations: ReservationService(store: store),
                documents: Documents(path: ":memory:"))
            try await shop.stock()
            try await test(shop, bed)
        }
    }

    @discardableResult
    private func sell(_ shop: Shop, to buyer: String) async throws -> ReservationID {
        let hold = try await shop.reservations.reserve([Line(Shop.ticket)], for: buyer, key: "1")
        return try await shop.reservations.confirm(hold.id, for: buyer, key: "payment of \(buyer)").id
    }
}
