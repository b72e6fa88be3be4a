import Foundation
import Hummingbird
import RedislockKit
import ReservationServiceKit
import Reservations
import ReservationsSQLite
import ServiceSupport
import Subprocess
import SuiteSupport
import TestSupport
import Testing

#if canImport(System)
    import System
#else
    import SystemPackage
#endif

@Suite("Compatibility of the service with its released versions", .timeLimit(.minutes(5)))
struct ReleasedServiceTests {
    private static let list = "reservation-service.txt"
    /// Tests must not use any real servers that the environment names.
    private static let environment = Subprocess.Environment.inherit.updating([
        "REDISLOCK_NODES": nil, "RESERVATION_STORE": nil, "RESERVATION_ADMIN_TOKEN": nil,
        "RESERVATION_BACKEND_TOKEN": nil,
    ])

    private static func run(
        _ arguments: [String], program: String = Program.path, in environment: Subprocess.Environment = environment
    ) async throws -> (status: TerminationStatus, output: String, errors: String) {
        let result = try await Subprocess.run(
            .path(FilePath(program)), arguments: Arguments(arguments), environment: environment,
            output: .string(limit: 1 << 20), error: .string(limit: 1 << 20))
        return (result.terminationStatus, result.standardOutput, result.standardError)
    }

    /// Expects the program to exit with `status`, and if it does, returns the matching line of the released list.
    private static func expect(
        _ status: Int32, _ arguments: String..., in environment: Subprocess.Environment = environment
    ) async throws -> [String] {
        let result = try await run(arguments, in: environment)
        #expect(result.status == .exited(status), "\(arguments): \(result.output)\(result.errors)")
        return result.status == .exited(status) ? ["status \(arguments[0]) \(status)"] : []
    }

    @Test("All released subcommands and flags of reservation-service still exist")
    func flags() async throws {
        let dump = try await Self.run(["--experimental-dump-help"]).output
        try Released.expect("command", "flag", "choice", of: Self.list, in: Released.commandLine(dump))
    }

    @Test("All released routes of the service still exist")
    func routes() async throws {
        try await TestService.with { service in
            var found = ShopRouter.make(service.shop).routes.map { "route \($0.method.rawValue) \($0.path)" }
            // The router adds HEAD routes last, and does not list them.
            if try await service.send(.HEAD, "/healthz").status == 200 { found.append("route HEAD /healthz") }
            try Released.expect("route", of: Self.list, in: found)
        }
    }

    @Test("All released metrics of the service are still served")
    func metrics() async throws {
        try await TestService.with { service in
            _ = try await service.send(.GET, "/healthz")
            // Read the lag first, because /metrics omits the waiting lines while the store is slow.
            _ = try await LineWatch(line: service.shop.line).lags()
            var found: [String] = []
            var (kind, name) = ("", "")
            for line in try await service.send(.GET, "/metrics").text.split(separator: "\n") {
                if let type = line.wholeMatch(of: /# TYPE (\w+) (\w+)/) {
                    (kind, name) = (String(type.2), String(type.1))
                } else if !name.contains(/^(redis_locks_|reservations_(?!line_))/) {
                    // Skip the libraries' metrics, whose presence depends on which other tests have run.
                    let labels = line.matches(of: /[{,](\w+)="/).map { String($0.1) }
                    found += Released.metric("service", kind, name, labels: labels)
                }
            }
            try Released.expect("service", of: "metrics.txt", in: found)
        }
    }

    @Test("The service still reads all released variables, and all released exit statuses keep their meaning")
    func statuses() async throws {
        // These run concurrently, because each retries for ten seconds.
        let nobody = "postgres://u@127.0.0.1:1/x"
        async let serve = Self.expect(69, "serve", "--store", nobody)
        async let migrate = Self.expect(69, "migrate", "--store", nobody)
        async let audit = Self.expect(69, "audit", "--store", nobody)
        async let export = Self.expect(69, "export", "--store", nobody)
        async let erase = Self.expect(69, "erase", "ann", "--store", nobody)
        async let stock = withTemporaryDirectory { folder in
            try await Self.expect(69, "import", Self.stockFile(in: folder), "--store", nobody)
        }
        var found = try await RedisTestServer.with { redis in
            try await withTemporaryDirectory { try await Self.life(in: $0, redis) }
        }
        for command in ["serve", "migrate", "audit", "rush", "demo", "import", "export", "backup", "restore"] {
            found += try await Self.expect(64, command, "--nonsense")
        }
        for command in ["serve", "migrate", "audit", "export"] {
            found += try await Self.expect(78, command, "--store", "sqlite:/nowhere/at/all.sqlite")
        }
        found += try await Self.expect(69, "rush", "--url", "http://127.0.0.1:1", "--units", "0")
        found += try await withTemporaryDirectory { try await Self.files(in: $0) }
        found += try await withTemporaryDirectory { try await Self.erasures(in: $0) }
        found += try await serve + migrate + audit
        found += try await export + stock + erase
        // A real store cannot be made to throw these errors on demand.
        for (code, status) in [(StoreError.Code.failed, Int32(70)), (.busy, 75)]
        where Failure(ending: StoreError(code, "released"))?.status.code == status {
            found.append("status \(status)")
        }
        try Released.expect("status", "variable", of: Self.list, in: found)
    }

    private static func stockFile(in folder: String) throws -> String {
        try "item,capacity\nshirt,5\n".write(toFile: "\(folder)/stock.csv", atomically: false, encoding: .utf8)
        return "\(folder)/stock.csv"
    }

    /// The commands that read or write a file.
    private static func files(in folder: String) async throws -> [String] {
        let store = "sqlite:\(folder)/shop.sqlite"
        let stock = try stockFile(in: folder)
        var found = try await expect(0, "import", stock, "--store", store)
        found += try await expect(65, "import", "/dev/null", "--store", store)
        found += try await expect(66, "import", "\(folder)/none.csv", "--store", store)
        found += try await expect(78, "import", stock, "--store", "sqlite:/nowhere/at/all.sqlite")
        found += try await expect(0, "export", "--store", store)
        let unwritable = ["-c", #"exec "$0" export --store "$1" 1</dev/null"#, Program.path, store]
        if try await run(unwritable, program: "/bin/sh").status == .exited(74) { found.append("status export 74") }
        found += try await expect(0, "backup", "--store", store, "--to", "\(folder)/copy")
        found += try await expect(78, "backup", "--store", store, "--to", "\(folder)/copy")
        found += try await expect(0, "restore", "--store", store, "--from", "\(folder)/copy")
        found += try await expect(78, "restore", "--store", store, "--from", "\(folder)/none")
        return found
    }

    private static func erasures(in folder: String) async throws -> [String] {
        let file = "\(folder)/shop.sqlite"
        var found = try await expect(78, "erase", "ann", "--store", "sqlite:\(file)")
        let store = try await SQLiteReservationStore.open(file)
        try await store.migrate()
        let service = try ReservationService(store: store)
        try await service.restock(.counted("shirt"), by: 1, actor: "test", key: "opening")
        let hold = try await service.reserve([Line(.counted("shirt"))], for: "ann", key: "click")
        found += try await expect(75, "erase", "ann", "--store", "sqlite:\(file)")
        _ = try await service.confirm(hold.id, for: "ann", key: "payment")
        await store.close()
        found += try await expect(0, "erase", "ann", "--store", "sqlite:\(file)")
        found += try await expect(64, "erase")
        return found
    }

    /// Runs a service that is configured only by variables, sells through it, and then corrupts its counters.
    private static func life(in folder: String, _ redis: RedisTestServer) async throws -> [String] {
        let file = "\(folder)/named.sqlite"
        let given = environment.updating([
            "RESERVATION_STORE": "sqlite:\(file)", "REDISLOCK_NODES": redis.url,
            "RESERVATION_ADMIN_TOKEN": TestService.adminToken, "RESERVATION_BACKEND_TOKEN": TestService.backendToken,
        ])
        var found: [String] = []
        let result = try await Subprocess.run(
            .path(FilePath(Program.path)), arguments: Arguments(["serve", "--port", "0", "--demo"] + Program.patience),
            environment: given,
            workingDirectory: FilePath(folder), input: .none, output: .sequence, error: .discarded
        ) { execution in
            defer { try? execution.send(signal: .terminate) }
            var lines = execution.standardOutput.strings().makeAsyncIterator()
            let listening = try await lines.next() ?? ""
            let url = String(try #require(listening.split(separator: " ").last))
            try #require(FileManager.default.fileExists(atPath: file), "RESERVATION_STORE is not read")
            func rush(_ status: Int32) async throws -> [String] {
                try await expect(
                    status, "rush", "--url", url, "--units", "1", "--buyers", "2", "--seconds", "0.1", in: given)
            }
            // The rush adds units, which needs the admin token.
            found += try await rush(0)
            if !found.isEmpty { found.append("variable RESERVATION_ADMIN_TOKEN") }
            found.append("variable RESERVATION_STORE")
            // Without the variable, this flag is refused before the store is looked at.
            let confirming = ["serve", "--backend-confirms", "--store", "sqlite:/nowhere/at/all.sqlite"]
            if try await run(confirming, in: given).status == .exited(78),
                try await run(confirming).status == .exited(64)
            {
                found.append("variable RESERVATION_BACKEND_TOKEN")
            }
            if try redis.lastToken() != nil { found.append("variable REDISLOCK_NODES") }
            found += try await expect(0, "migrate", "--store", "sqlite:\(file)")
            found += try await expect(0, "audit", "--store", "sqlite:\(file)")
            let sale = """
                import sqlite3, sys
                with sqlite3.connect(sys.argv[1], 60) as d: d.execute('UPDATE bucket SET sold = 1 WHERE id = 1')
                """
            try #require(try await run(["python3", "-c", sale, file], program: "/usr/bin/env").status == .exited(0))
            found += try await expect(1, "audit", "--store", "sqlite:\(file)")
            found += try await rush(1)
        }
        return found + (result.terminationStatus == .exited(0) ? ["status serve 0"] : [])
    }
}
