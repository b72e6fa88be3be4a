import Foundation
import RedislockKit
import ReservationServiceKit
import ServiceSupport
import Subprocess
import TestSupport
import Testing

#if canImport(System)
    import System
#else
    import SystemPackage
#endif

@Suite("Long results are never truncated silently", .timeLimit(.minutes(5)))
struct LongReadTests {
    /// The hall needs one page more than the library returns at once. Its seats are inserted without ledger entries,
    /// which is much faster. The demonstration's own seats sort after them.
    private static func withHall(_ body: @escaping @Sendable (TestService) async throws -> Void) async throws {
        try await withTemporaryDirectory { folder in
            let store = try await StoreChoice.open("sqlite:\(folder)/r.sqlite")
            try await store.migrate()
            await store.close()
            let script = """
                import sqlite3, sys
                with sqlite3.connect(sys.argv[1]) as d: d.executemany(
                    "INSERT INTO bucket (item, kind, label, capacity) VALUES ('concert', 'seat', ?, 1)",
                    [(f"0-{number}",) for number in range(10_000)] + [("H12",)])
                """
            let made = try await Subprocess.run(
                .name("python3"), arguments: ["-c", script, "\(folder)/r.sqlite"], output: .discarded,
                error: .string(limit: 4_096))
            try #require(made.terminationStatus == .exited(0), "\(made.standardError)")
            // The service would fail to start if it missed H12 and tried to stock it again.
            try await TestService.with(store: "sqlite:\(folder)/r.sqlite", { _ in }, body)
        }
    }

    @Test("A hall of more than 10,000 seats is counted, listed and watched to its last seat")
    func hall() async throws {
        try await Self.withHall { service in
            let hall = try await service.send(.GET, "/v1/items/concert/seats")
            #expect(hall.json["capacity"] as? Int == 10_096)
            let seats = try #require(hall.json["seats"] as? [[String: Any]])
            #expect(Set(seats.compactMap { $0["seat"] as? String }).count == 10_096 && seats.count == 10_096)
            var events = try service.events("/v1/items/concert/events").makeAsyncIterator()
            var tail = ""
            func hear(_ text: String) async throws {
                while !tail.contains(text) { tail = String(tail.suffix(100)) + (try #require(try await events.next())) }
            }
            try await hear(#"{"seat":"H9","capacity":1,"held":0,"sold":0}]"#)
            #expect(try await service.seat("H9", as: Buyer()).status == 201)
            try await hear(#""buckets":[{"seat":"H9","capacity":1,"held":1,"sold":0}]"#)
        }
    }

    @Test("An audit says so if it has more findings than fit in a report")
    func findings() async throws {
        try await Self.withHall { service in
            let report = try await service.admin(.GET, "/v1/admin/invariants")
            #expect((report.json["findings"] as? [Any])?.count == 100)
            #expect(report.json["more"] as? Bool == true)
            let audit = try await Subprocess.run(
                .path(FilePath(Program.path)), arguments: ["audit", "--store", service.shop.settings.store],
                output: .string(limit: 1 << 16), error: .discarded)
            #expect(audit.standardOutput.contains("100 findings; there may be more"))
        }
        var rush = RushResult()
        rush.findings = 100
        #expect(rush.table.hasSuffix("100 or more"))
    }

    @Test("A page of the ledger says whether there is another")
    func ledger() async throws {
        try await TestService.with { service in
            for (query, count, more) in [
                ("limit=0", 1, true), ("limit=95", 95, true), ("limit=96", 96, false), ("limit=99999", 96, false),
            ] {
                let page = try await service.admin(.GET, "/v1/admin/items/concert/ledger?\(query)")
                #expect((page.json["entries"] as? [Any])?.count == count)
                #expect(page.json["more"] as? Bool == more, "\(query)")
            }
            #expect(try await service.admin(.GET, "/v1/admin/invariants").json["more"] as? Bool == false)
        }
    }
}
