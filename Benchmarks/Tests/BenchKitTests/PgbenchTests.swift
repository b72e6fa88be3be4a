import Foundation
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@testable import BenchKit

/// Checks on a real server that pgbench does the same work as the library, so that the comparison is fair.
@Suite(.serialized, .timeLimit(.minutes(5))) struct PgbenchTests {
    /// Runs `body` with a server that logs every statement, a store on it, and pgbench with two connections.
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

    /// Returns the schema's functions that `body` called, in order. The library sends a single call as a batch of one.
    private static func calls(
        in cluster: PostgreSQLTestCluster, _ body: () async throws -> Void
    ) async throws -> [String] {
        let before = cluster.log.utf8.count
        try await body()
        return String(decoding: cluster.log.utf8.dropFirst(before), as: UTF8.self)
            .matches(of: /[ \n](claim|expire|resolve)(?:_batch)?\(/).map { String($0.1) }
    }

    @Test func `a sold-out claim by pgbench makes the same calls as the library, and changes nothing`() async throws {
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

    @Test func `pgbench holds and cancels every stay`() async throws {
        try await Self.with { _, store, pgbench in
            let nights = ["room 0", "room 1"].flatMap { room in
                (1...30).map { Bucket.night(room, "2099-06-\($0 < 10 ? "0" : "")\($0)") }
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

    @Test func `pgbench's lifecycle confirms about 40 percent of its holds, and leaves about 30 percent held`()
        async throws
    {
        try await Self.with { cluster, store, pgbench in
            let items = (1...10).map { Bucket.counted("bench \($0)") }
            try await ReservationStage.stock(Dictionary(uniqueKeysWithValues: items.map { ($0, 1_000) }), in: store)
            // Set the fences as an earlier lock holder would have: tokens are derived from Redis' clock.
            let token = Int64(Date().timeIntervalSince1970 * 1_000_000)
            let touched = try await Program.run(
                "\(cluster.programs)/psql",
                ["-XAtq", cluster.url, "-c", "UPDATE \(pgbench.schema).bucket SET fence = \(token) RETURNING 1"])
            #expect(touched.count { $0 == "1" } == 10)
            _ = try await pgbench.run(.call(.fenced), items: 10, count: 200, demand: .lives)
            let states = try await store.states(of: items)
            // Of 400 holds, about 160 are sold and 120 stay held. The ranges allow for chance.
            #expect((100...220).contains(states.reduce(0) { $0 + $1.sold }))
            #expect((60...180).contains(states.reduce(0) { $0 + $1.held }))
        }
    }
}
