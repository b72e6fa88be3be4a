import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("Closing an item while buyers are on their way", .timeLimit(.minutes(5)))
struct ClosingTests {
    enum Writer: CaseIterable {
        case hold, edit, exchange, lateSale
    }

    @Test(
        "A buyer who waits for another item's row while an item is closed gets none of it", arguments: Writer.allCases)
    func waitsForRow(writer: Writer) async throws {
        try await withPatientShop { shop, _, bystander in
            let (ticket, shirt) = (Line(try await shop.seats(2)[1]), Line(try await shop.stock("shirt", 9)))
            let mug = Line(try await shop.stock("mug", 9))
            let overdue = try await shop.hold(ticket, shirt, by: "bob")
            try await shop.outlive(overdue)
            _ = try await shop.service.sweep()
            let (cart, sale) = try await (shop.hold(mug), shop.buy(mug))
            let buyer = try await bystander.during(
                ["SELECT FROM bucket WHERE item = 'shirt' FOR UPDATE"], commits: false
            ) {
                let buyer = try await bystander.start(until: "transactionid") {
                    try await refusalCode {
                        switch writer {
                        case .hold: try await shop.hold(ticket, shirt)
                        case .edit: try await shop.change(cart, to: ticket, shirt)
                        case .exchange: try await shop.exchange(sale, to: ticket, shirt)
                        case .lateSale: try await shop.confirm(overdue)
                        }
                    }
                }
                try await shop.service.inventory.close("hall", actor: "support")
                return buyer
            }
            #expect(try await buyer.value == .itemClosed("hall"))
        }
    }

    @Test("A batch that has written its holds before its turn takes them back if their item is closed meanwhile")
    func waitsForTurn() async throws {
        try await withPatientShop { shop, store, bystander in
            let shirt = try await shop.stock("shirt", 100)
            let batch = try await bystander.during(["SELECT pg_advisory_xact_lock(turn_lock())"], commits: false) {
                let batch = try await bystander.start(until: "advisory") {
                    try await store.attempt(batch: [claim()], by: .atomic, mode: .takeTurn(wait: .seconds(5)))
                }
                try await shop.service.inventory.close("shirt", actor: "support")
                return (task: batch, held: try await store.states(of: [shirt])[0].held)
            }
            _ = try await batch.task.value
            #expect(try await store.states(of: [shirt])[0].held == batch.held)
        }
    }

    @Test("Closing refuses new buyers at once, and returns when the sale of any seat has ended", arguments: [0, 2])
    func waitsForWriter(seat: Int) async throws {
        try await withPatientShop { shop, store, bystander in
            let seats = try await shop.seats(3)
            let overdue = try await shop.hold(Line(seats[seat]))
            try await shop.outlive(overdue)
            let sale = "SELECT confirm_reservations('{\(overdue.id)}', 'ann', 'payment', true)"
            let closing = try await bystander.during([sale], commits: true) { () async throws in
                let closing = try await bystander.start(until: "transactionid") {
                    try await shop.service.inventory.close("hall", actor: "support")
                    return try await store.states(of: seats).reduce(0) { $0 + $1.sold }
                }
                #expect(try await refusalCode { try await shop.hold(Line(seats[1]), by: "bob") } == .itemClosed("hall"))
                return closing
            }
            #expect(try await closing.value == 1)
        }
    }

    @Test("A closed item is refused without a wait for its row")
    func lockedRow() async throws {
        try await withPatientShop { shop, _, bystander in
            let shirt = Line(try await shop.stock("shirt", 9))
            try await shop.service.inventory.close("shirt", actor: "support")
            let buyer = try await bystander.during(["SELECT FROM bucket FOR UPDATE"], commits: false) {
                () async throws in
                let buyer = try await bystander.start(until: "transactionid") {
                    try await refusalCode { try await shop.hold(shirt) }
                }
                let waiting =
                    "SELECT FROM pg_stat_activity WHERE wait_event = 'transactionid' AND application_name = current_setting('application_name')"
                #expect(try await bystander.client.query(waiting).affected == 0)
                return buyer
            }
            #expect(try await buyer.value == .itemClosed("shirt"))
        }
    }

    @Test("If a row stays locked, the outcome is unknown, the item is closed, and a repetition waits again")
    func timesOut() async throws {
        let impatient = { (configuration: inout PostgreSQLReservationStore.Configuration) in
            configuration.lockTimeout = .milliseconds(50)
        }
        try await withStore(impatient) { store in
            let shop = try ShopChecker(Rig(PostgreSQLHarness(postgres: store)))
            let first = Array(try await shop.seats(2).prefix(1))
            let version = try await store.states(of: first)[0].version
            let inventory = shop.service.inventory
            let lock = "SELECT FROM bucket WHERE label = '10001' FOR UPDATE"
            try await Bystander(client: store.client).during([lock], commits: false) { () async throws in
                for _ in 1...2 {
                    #expect(try await refusalCode { try await inventory.close("hall", actor: "x") } == .outcomeUnknown)
                    #expect(try await inventory.items().map(\.isClosed) == [true])
                }
            }
            try await inventory.close("hall", actor: "x")
            #expect(try await store.states(of: first)[0].version > version)
            #expect(try await shop.service.ledger(ofItem: "hall", limit: 9).count { $0.actor == "x" } == 1)
        }
    }
}
