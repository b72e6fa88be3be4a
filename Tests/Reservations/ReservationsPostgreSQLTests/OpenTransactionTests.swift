import PostgreSQLSupport
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

/// An application's transaction has confirmed Ann's shirt, which has a limit, and stays open. So Ann and the shirt are locked.
/// Nothing stalls or times out here: a buyer who queued behind the waiting call would never be served.
@Suite("Every writer, beside a transaction that stays open", .timeLimit(.minutes(5)))
struct OpenTransactionTests {
    enum Writer: CaseIterable {
        case annHolds, annClicksTwice, annExtends, annChanges, annIsErased
        case hold, confirm, confirmLate, confirmInSQL, cancel, change, giveBack, giveBackPart, exchange
        case restock, setStock, countStock, close, expire
    }

    private struct Scene {
        let service: ReservationService
        let store: PostgreSQLReservationStore
        let mug = Line(.counted("mug"))
        let shirt = Line(.counted("shirt"))
        let annsMug: ReservationID
        /// Bob's carts of both items.
        let held: ReservationID
        let sold: ReservationID
        let expired: ReservationID

        func perform(_ writer: Writer) async throws {
            switch writer {
            case .annHolds: _ = try await service.reserve([mug], for: "ann", key: "click")
            case .annClicksTwice:
                async let first: Void = perform(.annHolds)
                try await perform(.annHolds)
                try await first
            case .annExtends: _ = try await service.extend(annsMug, for: "ann", ttl: .seconds(900))
            case .annChanges: _ = try await service.orders.change(annsMug, to: [mug, mug], for: "ann", key: "k")
            case .annIsErased: await #expect(throws: ReservationError.self) { try await service.eraseHolder("ann") }
            case .hold: _ = try await service.reserve([mug, shirt], for: "bob", key: "click")
            case .confirm: _ = try await service.confirm(held, for: "bob")
            case .confirmLate: _ = try await service.confirm(expired, for: "bob")
            case .confirmInSQL:
                _ = try await store.client.query("SELECT resolve_or_raise('confirm', '{\(held)}', 'bob', 'k', false)")
            case .cancel: _ = try await service.cancel(held, for: "bob")
            case .change: _ = try await service.orders.change(held, to: [mug], for: "bob", key: "k")
            case .giveBack: _ = try await service.giveBack(sold, for: "bob")
            case .giveBackPart: _ = try await service.orders.giveBack([mug], of: sold, for: "bob", key: "k")
            case .exchange: _ = try await service.orders.exchange(sold, to: [mug, mug], for: "bob", key: "k")
            case .restock: try await service.restock(shirt.bucket, by: 1, actor: "stock", key: "k")
            case .setStock:
                try await service.inventory.set([mug, shirt].map { StockLevel($0.bucket, capacity: 50) }, actor: "x")
            case .countStock:
                try await service.inventory.count(
                    ["mug", "shirt"].map { StockCount($0, onHand: 50) }, actor: "x", key: "k")
            case .close: try await service.inventory.close("shirt", actor: "stock")
            case .expire: _ = try await store.expire([mug.bucket, shirt.bucket], limit: 9)
            }
        }
    }

    @Test("While a call waits, others can buy a mug, and release its expired holds", arguments: Writer.allCases)
    func onlyItsOwn(writer: Writer) async throws {
        try await withPatientShop { shop, store, bystander in
            let bed = try LockTestBed()
            var configuration = ReservationService.Configuration()
            configuration.strategy = .locked(bed.locks)
            configuration.lateConfirmation = .rehold
            configuration.stallTime = .seconds(400)
            configuration.timeout = .seconds(200)
            let service = try ReservationService(store: store, configuration: configuration)
            // The mug has the lower id, so it is locked first.
            let mug = Line(try await shop.stock("mug", 99))
            let shirt = Line(try await shop.stock("shirt", 99, limit: 9))
            let expired = [try await shop.hold(mug, shirt, by: "bob"), try await shop.hold(mug, by: "dan")]
            for hold in expired { try await shop.outlive(hold) }
            let scene = try await Scene(
                service: service, store: store, annsMug: shop.hold(mug).id, held: shop.hold(mug, shirt, by: "bob").id,
                sold: shop.buy(mug, shirt, by: "bob").id, expired: expired[0].id)
            let confirmation = "SELECT confirm_reservations('{\(try await shop.hold(shirt).id)}', 'ann', 'payment')"
            let waiting = try await bystander.during([confirmation], commits: true) { () async throws in
                let event = "\(writer)".hasPrefix("ann") ? "advisory" : "transactionid"
                let waiting = try await bystander.start(until: event) { try await scene.perform(writer) }
                if event != "advisory" {
                    _ = try await bystander.client.query(
                        "SELECT FROM bucket WHERE item = 'mug' FOR NO KEY UPDATE NOWAIT")
                }
                let hold = try await service.reserve([mug], for: "cid", key: "click")
                #expect(try await service.confirm(hold.id, for: "cid").state == .confirmed)
                #expect(try await store.expire([mug.bucket], limit: 9).map(\.id) == [expired[1].id])
                return waiting
            }
            try await waiting.value
            _ = try await service.sweep()
            await bed.shutdown()
        }
    }
}
