import Foundation
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@testable import BenchKit

/// pgbench on a real server: it must do the work that the library is compared by.
@Suite(.serialized) struct PgbenchTests {
    /// A server that logs every statement, a store in it, and pgbench with two connections.
    private static func with(
        _ body: (PostgreSQLTestCluster, PostgreSQLReservationStore, Pgbench) async throws -> Void
    ) async throws {
        var options = PostgreSQLTestCluster.Options()
        options.configuration = ["log_statement = 'all'"]
        try await PostgreSQLTestCluster.with(options) { cluster in
            let store = try PostgreSQLReservationStore(url: cluster.url)
            try await store.migrate()
            let pgbench = Pgbench(
                cluster: cluster, schema: PostgreSQLReservationStore.Configuration().schema, connections: 2)
            try await body(cluster, store, pgbench)
            #expect(try await store.audit(grace: .seconds(3_600)).findings.isEmpty)
            await store.close()
        }
    }

    /// Which of the schema's functions were called, in their order. The library sends a lone call as a batch of one.
    private static func calls(
        in cluster: PostgreSQLTestCluster, _ body: () async throws -> Void
    ) async throws -> [String] {
        let before = cluster.log.utf8.count
        try await body()
        return String(decoding: cluster.log.utf8.dropFirst(before), as: UTF8.self)
            .matches(of: /[ \n](claim|expire|resolve)(?:_batch)?\(/).map { String($0.1) }
    }

    @Test func `a refusal by pgbench is what the library does, and changes nothing`() async throws {
        try await Self.with { cluster, store, pgbench in
            let item = Bucket.counted("gone")
            try await ReservationStage.stock([item: 1], in: store)
            let service = try ReservationService(store: store)
            _ = try await service.reserve([Line(item)], for: "first", key: "reserve")
            let ours = try await Self.calls(in: cluster) {
                await #expect(throws: ReservationError.self) {
                    try await service.reserve([Line(item)], for: "late", key: "reserve")
                }
            }
            let theirs = try await Self.calls(in: cluster) {
                _ = try await pgbench.run(.call(.atomic), items: 1, count: 1, demand: .soldOut("gone"))
            }
            #expect(ours == ["claim"])
            #expect(theirs.sorted() == (ours + ours).sorted())
            #expect(try await store.states(of: [item]).map(\.held) == [1])
        }
    }

    @Test func `pgbench fills its hall, and no seat is asked for twice`() async throws {
        try await Self.with { cluster, store, pgbench in
            let seats = (0..<40).map { Bucket.seat("hall", "\($0)") }
            try await ReservationStage.stock(Dictionary(uniqueKeysWithValues: seats.map { ($0, 1) }), in: store)
            let calls = try await Self.calls(in: cluster) {
                _ = try await pgbench.run(
                    .call(.pessimistic), items: 1, count: 8, demand: .seats(hall: "hall", each: 20))
            }
            #expect(calls == Array(repeating: "claim", count: 16))
            #expect(try await store.states(of: seats).allSatisfy { $0.held == 1 })
        }
    }

    @Test func `pgbench's guests get every stay, and give it back`() async throws {
        try await Self.with { _, store, pgbench in
            let nights = ["room 0", "room 1"].flatMap { room in
                (1...30).map { Bucket.night(room, "2027-06-\($0 < 10 ? "0" : "")\($0)") }
            }
            try await ReservationStage.stock(Dictionary(uniqueKeysWithValues: nights.map { ($0, 1) }), in: store)
            _ = try await pgbench.run(.call(.atomic), items: 1, count: 50, demand: .stays("room"))
            let entries = try await store.ledger(ofItem: nil, after: 0, limit: 10_000)
            for kind in [LedgerEntry.Kind.hold, .cancel] {
                let stays = Dictionary(grouping: entries.filter { $0.kind == kind }, by: \.reservation)
                #expect(stays.count == 100 && stays.values.allSatisfy { (1...7).contains($0.count) })
            }
        }
    }

    @Test func `of pgbench's holds some are sold, some given back and some left`() async throws {
        try await Self.with { cluster, store, pgbench in
            let items = (1...10).map { Bucket.counted("bench \($0)") }
            try await ReservationStage.stock(Dictionary(uniqueKeysWithValues: items.map { ($0, 1_000) }), in: store)
            // Somebody with a token of Redis, whose clock it is made of, was here before.
            let token = Int64(Date().timeIntervalSince1970 * 1_000_000)
            let touched = try await Program.run(
                "\(cluster.programs)/psql",
                ["-XAtq", cluster.url, "-c", "UPDATE \(pgbench.schema).bucket SET fence = \(token) RETURNING 1"])
            #expect(touched.count { $0 == "1" } == 10)
            _ = try await pgbench.run(.call(.fenced), items: 10, count: 200, demand: .lives)
            let states = try await store.states(of: items)
            // 160 and 120 of 400, and chance.
            #expect((100...220).contains(states.reduce(0) { $0 + $1.sold }))
            #expect((60...180).contains(states.reduce(0) { $0 + $1.held }))
        }
    }
}
