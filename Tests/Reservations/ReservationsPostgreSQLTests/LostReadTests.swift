import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("Lost reads from PostgreSQL", .timeLimit(.minutes(5)))
struct LostReadTests {
    private func withProxy(_ body: (FaultProxy, ReservationService) async throws -> Void) async throws {
        let cluster = try await PostgreSQLTestCluster.shared.value
        try await FaultProxy.with(to: cluster.port, speaking: .postgreSQL) { proxy in
            try await withStore(url: "postgresql://postgres@127.0.0.1:\(proxy.port)/postgres") { store in
                try await stock(store, 5)
                try await body(proxy, ReservationService(store: store))
            }
        }
    }

    @Test(
        "A call whose connection is cut during a read succeeds", arguments: [FaultProxy.Direction.requests, .replies])
    func cutOnce(direction: FaultProxy.Direction) async throws {
        try await withProxy { proxy, service in
            let (shirt, orders) = (Bucket.counted("shirt"), service.orders)
            func cutting<Answer>(_ text: String, _ call: () async throws -> Answer) async throws -> Answer {
                let cuts = Tally()
                proxy.set(direction) { request in
                    request.arguments.contains { $0.contains(text) } && cuts.add() == 1 ? .cut : .pass
                }
                defer { #expect(cuts.value > 0, "No request had \(text)") }
                return try await call()
            }
            let id = try await service.reserve([Line(shirt)], for: "ann").id
            _ = try await cutting("_orders(") { try await orders.get(id, for: "ann") }
            _ = try await cutting("read_results(") {
                try await orders.editCart(id, for: "ann", key: "1") { $0[shirt] = 5 }
            }
            _ = try await cutting("_orders(") { try await service.applyPayment("p", to: id, for: "ann") { _ in true } }
            // The first refusal makes the next call read the stock first.
            let late = { try await refusalCode { try await service.reserve([Line(shirt)], for: "bob") }?.name }
            #expect(try await late() == "out-of-stock")
            #expect(try await cutting("refuse_early(", late) == "out-of-stock")
            let rest = try await cutting("_orders(") {
                try await orders.editSale(id, for: "ann", key: "2") { $0[shirt] = 1 }.order.current
            }
            _ = try await cutting("_orders(") { try await service.giveBack(rest.id, for: "ann", key: "3") }
            let states = try await cutting("FROM bucket") { try await service.availability(of: "shirt") }
            let page = try await cutting("FROM ledger") { try await service.feed.page() }
            #expect(states[0].available == 5 && !page.events.isEmpty)
        }
    }

    @Test("A read whose connection is cut every time fails after five tries")
    func cutAlways() async throws {
        try await withProxy { proxy, service in
            let cuts = Tally()
            proxy.set(.requests) { request in
                request.arguments.contains { $0.contains("_orders(") } && cuts.add() > 0 ? .cut : .pass
            }
            let code = try await refusalCode { try await service.orders.get(.make(), for: "ann") }
            #expect(code == .unavailable && cuts.value == 5)
        }
    }
}
