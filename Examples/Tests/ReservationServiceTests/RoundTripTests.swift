import Foundation
import ReservationServiceKit
import Reservations
import ServiceSupport
import TestSupport
import Testing

@Suite("Round trips to PostgreSQL do not grow with every item", .timeLimit(.minutes(5)))
struct RoundTripTests {
    /// A name with a `K` has a second spelling in Unicode, which needs further checks.
    private static let ids = (100..<200).map { "SKU-\($0)" }
    /// The columns, the cells of the first import, and the cells of a later one.
    private static let files: [[String]] = [
        ["capacity,name", "5,Mug", "6,Cup"],
        ["on_hand", "5", "6"],
        ["night,capacity", "2031-05-01,2", "2031-05-02,2"],
        ["row,seat", "K,1", "K,2"],
    ]

    private func withStore(_ body: (any ShopStore, ByteRelay, String) async throws -> Void) async throws {
        let port = try await PostgreSQLTestCluster.shared.value.port
        let relay = try ByteRelay(to: port)
        let url = try await TestService.makeDatabase().replacing(":\(port)", with: ":\(relay.port)")
        let store = try await StoreChoice.openAndMigrate(url, schema: nil)
        await #expect(throws: Never.self) { try await body(store, relay, url) }
        await store.close()
    }

    private func load(_ columns: String, _ cells: String, items: Int = 100, into stores: any ReservationStore...)
        async throws
    {
        let text = "item,\(columns)\n" + (100..<100 + items).map { "SKU-\($0),\(cells)\n" }.joined()
        for store in stores { _ = try await StockImport(StockFile(Array(text.utf8)), into: store).run() }
    }

    @Test("Imports and the export of stock read in pages, and agree with a store in memory", arguments: files)
    func stock(file: [String]) async throws {
        try await withStore { store, relay, _ in
            let model = try await TestShop()
            for cells in [file[1], file[1], file[2]] {
                var text = ""
                let requests = try await relay.requests {
                    try await load(file[0], cells, items: 1_000, into: store, model.store)
                    _ = try await StockExport(of: store).write { text += $0 }
                }
                #expect((1..<60).contains(requests.count))
                #expect(try await text == model.exportedStock())
            }
        }
    }

    @Test("The export of orders reads the successors of partial returns together")
    func returns() async throws {
        try await withStore { store, relay, _ in
            try await load("capacity", "3", into: store)
            let service = try ReservationService(store: store)
            for id in Self.ids.prefix(20) {
                let hold = try await service.reserve([Line(.counted(id), quantity: 3)], for: id, key: "hold")
                _ = try await service.confirm(hold.id, for: id)
                _ = try await service.orders.giveBack([Line(.counted(id))], of: hold.id, for: id, key: "return")
            }
            var text = ""
            let requests = try await relay.requests {
                try await ReservationExport(orders: service.orders, query: ReservationQuery()).write { text += $0 }
            }
            #expect((1..<10).contains(requests.count))
            #expect(text.ranges(of: ",changed,1,0").count == 20)
        }
    }

    @Test("The list of items, the operator's view and a stream of events read many halls together")
    func routes() async throws {
        try await withStore { store, relay, url in
            try await load("seat", "A1", into: store)
            try await TestService.with(store: url) { service in
                let query = Self.ids.map { "item=\($0)" }.joined(separator: "&")
                let requests = try await relay.requests {
                    for path in ["/v1/items", "/v1/admin/overview", "/v1/admin/overview?\(query)"] {
                        #expect(try await service.admin(.GET, path).text.ranges(of: #""available":1,"#).count == 100)
                    }
                    var events = try service.events("/v1/stock/events?\(query)").makeAsyncIterator()
                    var text = try #require(try await events.next())
                    #expect(try await service.hold(#"{"item":"SKU-199","seat":"A1"}"#, as: Buyer()).status == 201)
                    while !text.contains(#""held":1"#) { text += try #require(try await events.next()) }
                }
                // The service also polls, so the number of its requests depends on the time.
                let reads = requests.filter { $0.contains("SKU-100") }
                #expect(!reads.isEmpty)
                #expect(reads.allSatisfy { $0.contains("SKU-150") })
            }
        }
    }
}
