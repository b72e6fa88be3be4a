import Foundation
import NIOCore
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

@Suite("The subcommands of reservation-service", .timeLimit(.minutes(5)))
struct CommandTests {
    /// Tests must not use any real servers that the environment names.
    private static let environment = Environment.inherit.updating([
        "REDISLOCK_NODES": nil, "RESERVATION_STORE": nil, "RESERVATION_ADMIN_TOKEN": nil,
        "RESERVATION_BACKEND_TOKEN": nil,
    ])

    /// Sets an unreachable proxy, to check that local requests bypass it.
    private func run(_ arguments: [String]) async throws -> (status: TerminationStatus, output: String, errors: String)
    {
        let result = try await Subprocess.run(
            .path(FilePath(Program.path)), arguments: Arguments(arguments),
            environment: Self.environment.updating(["http_proxy": "http://127.0.0.1:1", "no_proxy": ""]),
            output: .string(limit: 1 << 16), error: .string(limit: 1 << 16))
        return (result.terminationStatus, result.standardOutput, result.standardError)
    }

    @Test("migrate creates the schema, and audit passes a consistent store and reports an inconsistent one")
    func audit() async throws {
        let folder = try makeTemporaryDirectory("service")
        defer { removeRecursively(folder) }
        let store = "sqlite:\(folder)/r.sqlite"
        #expect(try await run(["migrate", "--store", store]).status == .exited(0))
        let clean = try await run(["audit", "--store", store])
        #expect(clean.status == .exited(0))
        #expect(clean.output.contains("0 buckets and 0 reservations, 0 findings"))
        try await TestService.with(store: store) { _ in
        } _: { _ in
        }
        // Record a sale directly in the database. The constraints allow it, but the ledger has no entry for it.
        let script =
            "import sqlite3,sys; d=sqlite3.connect(sys.argv[1]); d.execute('UPDATE bucket SET sold = 1 WHERE id = 1'); d.commit()"
        let changed = try await Subprocess.run(
            .name("python3"), arguments: ["-c", script, "\(folder)/r.sqlite"], output: .discarded, error: .discarded)
        #expect(changed.terminationStatus == .exited(0))
        let broken = try await run(["audit", "--store", store])
        #expect(broken.status == .exited(1))
        #expect(broken.output.contains("soldByLines"))
    }

    @Test("backup copies a store that is in use, and restore works only after the service has stopped")
    func backup() async throws {
        try await withTemporaryDirectory { folder in
            let store = "sqlite:\(folder)/r.sqlite"
            let backup = ["backup", "--store", store, "--to", "\(folder)/copy"]
            let restore = ["restore", "--store", store, "--from", "\(folder)/copy"]
            #expect(try await run(backup).status == .exited(78))
            try await TestService.with(store: store) {
                $0.stocksCatalogue = false
            } _: { service in
                #expect(try await run(backup).status == .exited(0))
                try await service.shop.service.restock(.counted("poster"), by: 1, actor: "test", key: "k")
                #expect(try await run(backup).status == .exited(78))
                #expect(try await run(restore).status == .exited(75))
            }
            #expect(try await run(["audit", "--store", store]).output.hasPrefix("1 buckets"))
            #expect(try await run(restore).output.contains("is kept in \(folder)/r.sqlite.replaced-1."))
            #expect(try await run(["audit", "--store", store]).output.hasPrefix("0 buckets"))
            let other = try await run(["backup", "--store", "postgres://127.0.0.1:1/none", "--to", "\(folder)/other"])
            #expect(other.status == .exited(64) && other.errors.contains("pg_dump"))
        }
    }

    @Test(
        "An invalid prefix or number exits with 64 and names the option",
        arguments: [
            "--prefix={a}", "--line-partitions=0", "--trusted-proxies=-1", "--maximum-requests=0", "--maximum-wait=0",
            "--pool-size=0",
        ])
    func badOption(option: String) async throws {
        let result = try await run(["serve", "--store", "sqlite:/nowhere/r.sqlite", option])
        #expect(result.status == .exited(64))
        #expect(result.errors.contains("Error: \(option.prefix { $0 != "=" }) "), "\(result.errors)")
    }

    @Test("An empty RESERVATION_STORE is treated as unset")
    func emptyVariable() async throws {
        let folder = try makeTemporaryDirectory("service")
        defer { removeRecursively(folder) }
        let result = try await Subprocess.run(
            .path(FilePath(Program.path)), arguments: ["migrate"],
            environment: Self.environment.updating(["RESERVATION_STORE": ""]), workingDirectory: FilePath(folder),
            output: .discarded, error: .string(limit: 4_096))
        #expect(result.terminationStatus == .exited(0), "\(result.standardError)")
        #expect(FileManager.default.fileExists(atPath: "\(folder)/reservations.sqlite"))
    }

    @Test("audit names a database that does not exist, and does not create it")
    func auditOfNothing() async throws {
        let folder = try makeTemporaryDirectory("service")
        defer { removeRecursively(folder) }
        let result = try await run(["audit", "--store", "sqlite:\(folder)/typo.sqlite"])
        #expect(result.status == .exited(78))
        #expect(result.errors.contains("\(folder)/typo.sqlite"), "\(result.errors)")
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder) == [])
    }

    @Test(
        "A listening address that is not local or not permitted is a usage error",
        arguments: [EADDRNOTAVAIL, EACCES, EPERM])
    func foreignAddress(code: Int32) {
        var settings = ServiceSettings(store: "sqlite:unused", nodes: NodeSet([]))
        settings.host = "203.0.113.5"
        let failure = Server.explained(IOError(errnoCode: code, reason: "bind"), settings) as? Failure
        #expect(failure?.status == .usage)
        #expect(failure?.sentence.contains("cannot listen on 203.0.113.5") == true)
    }

    #if os(Linux)
        @Test("serve reports that it cannot listen on a host that does not resolve")
        func badAddress() async throws {
            let folder = try makeTemporaryDirectory("service")
            defer { removeRecursively(folder) }
            // Loopback on an interface that does not exist: the C library refuses it without asking a name service.
            let host = "::1%nowhere"
            let result = try await run(
                ["serve", "--host", host, "--port", "0", "--store", "sqlite:\(folder)/r.sqlite"] + Program.patience)
            #expect(result.status == .exited(64))
            #expect(result.errors.contains("cannot listen on \(host)"), "\(result.errors)")
        }

        /// Not the default host, to check that the demonstration follows `--host` and bypasses the proxy there too.
        private static let otherHost = "127.0.0.2"
    #else
        private static let otherHost = "localhost"
    #endif

    @Test("The demonstration sells each unit once, and shows a stale write being refused")
    func demonstration() async throws {
        let demo = [
            "demo", "--once", "--host", Self.otherHost, "--port", "0", "--buyers", "80", "--units", "10", "--log-level",
            "critical", "--strategy", "locked",
        ]
        let result = try await run(demo + Program.patience)
        #expect(result.status == .exited(0), "\(result.errors)")
        #expect(result.output.contains("stale fences refused: 1"))
        #expect(result.output.contains("oversell 0, lost 0, duplicates 0"))
    }

    @Test("The demonstration pauses no lock holder under a strategy without locks")
    func demonstrationWithoutLock() async throws {
        let result = try await run(
            ["demo", "--once", "--port", "0", "--buyers", "2", "--units", "1", "--strategy", "atomic"]
                + Program.patience)
        #expect(result.status == .exited(0), "\(result.errors)")
        #expect(!result.output.contains("stale fences refused: 1"))
        #expect(result.output.contains("oversell 0, lost 0, duplicates 0"))
    }

    @Test(
        "The demonstration leaves no files behind when its terminal is closed or it is killed",
        arguments: [Signal.terminalClosed, .kill])
    func demonstrationEnded(signal: Signal) async throws {
        let folder = try makeTemporaryDirectory("demo")
        defer { removeRecursively(folder) }
        let result = try await Subprocess.run(
            .path(FilePath(Program.path)), arguments: ["demo", "--port", "0", "--log-level", "critical"],
            environment: Self.environment.updating(["TMPDIR": folder]), input: .none, output: .sequence,
            error: .discarded
        ) { execution in
            for try await line in execution.standardOutput.strings() where line.contains("The page: ") {
                #expect(try FileManager.default.contentsOfDirectory(atPath: folder) != [])
                try execution.send(signal: signal)
            }
        }
        #expect(result.terminationStatus == .signaled(signal.rawValue))
        try await waitUntil("nothing is left") { try FileManager.default.contentsOfDirectory(atPath: folder) == [] }
    }

    @Test("serve prints its address, answers requests, and exits cleanly on SIGTERM with event streams open")
    func serve() async throws {
        let http = WebClient()
        defer { http.close() }
        var events: (any AsyncIteratorProtocol)?
        let status = try await serve(["--log-level", "critical", "--demo"]) { url in
            events = try TestService.events("\(url)/v1/items/poster/events", http).makeAsyncIterator()
            #expect(try await events?.next() != nil)
        }
        #expect(status == .exited(0))
    }

    @Test("serve answers requests and exits cleanly even if the log's pipe is full")
    func stuckLog() async throws {
        let http = WebClient()
        defer { http.close() }
        let status = try await serve(["--log-level", "info", "--rate", "100000"]) { url in
            let request = WebClient.Request(.POST, "\(url)/v1/sessions")
            // Each request is logged, and a pipe holds about 300 log lines.
            for _ in 0..<600 {
                let status = try await http.send(request).head.status
                #expect(status == 201)
            }
        }
        #expect(status == .exited(0))
    }

    /// Runs `body` against a service whose log is never read, sends SIGTERM, and returns the service's status.
    ///
    /// - Parameter prelude: Shell commands to run before the shell execs the service.
    private func serve(
        _ options: [String], after prelude: String = "", _ body: (_ url: Substring) async throws -> Void = { _ in }
    ) async throws -> TerminationStatus {
        let folder = try makeTemporaryDirectory("service")
        defer { removeRecursively(folder) }
        var platform = PlatformOptions()
        platform.teardownSequence = [.send(signal: .kill, allowedDurationToNextStep: .seconds(1))]
        let serve = [Program.path, "serve", "--store", "sqlite:\(folder)/r.sqlite", "--port", "0"] + Program.patience
        let result = try await Subprocess.run(
            .name("bash"), arguments: Arguments(["-c", #"\#(prelude) exec "$0" "$@""#] + serve + options),
            environment: Self.environment, platformOptions: platform, input: .none, output: .sequence, error: .sequence
        ) { execution in
            for try await line in execution.standardOutput.strings() where line.contains("Listening on ") {
                try await body(try #require(line.split(separator: " ").last))
                try execution.send(signal: .terminate)
            }
        }
        return result.terminationStatus
    }

    @Test("The password of a URL in the wrong position is masked in the error")
    func strayPassword() async throws {
        let result = try await run(["serve", "--port", "0", "postgresql://me:s3/cr@et@127.0.0.1:1/shop"])
        #expect(result.status == .exited(64))
        #expect(result.errors.contains("'postgresql://***@127.0.0.1:1/shop'"), "\(result.errors)")
        #expect(result.errors.contains("Usage:"))
    }

    @Test("serve exits with 69 and names the port if that is already in use")
    func busyPort() async throws {
        try await TestService.with { service in
            let folder = try makeTemporaryDirectory("service")
            defer { removeRecursively(folder) }
            let port = try #require(service.running.url.split(separator: ":").last)
            // Repeat, because other parts of the service stop too, and their errors race with this one.
            for _ in 0..<5 {
                let result = try await run(["serve", "--store", "sqlite:\(folder)/r.sqlite", "--port", "\(port)"])
                #expect(result.status == .exited(69))
                #expect(result.errors.contains("port \(port) is already in use"), "\(result.errors)")
            }
        }
    }

    @Test(
        "Invalid arguments and unreachable servers exit with the right status and name the cause",
        arguments: [
            (["serve", "--port", "0", "--store", "mysql://127.0.0.1:1"], Int32(64), "--store"),
            (["serve", "--port", "70000"], 64, "--port"),
            (["serve", "--port", "0", "--hold", "0s"], 64, "--hold must be from 1 s to 60 min"),
            (["serve", "--port", "0", "--hold", "400h"], 64, "--hold must be from 1 s to 60 min"),
            (["audit", "--store", "sqlite:/nowhere/at/all.sqlite"], 78, "reservation-service:"),
            (["rush", "--url", "http://127.0.0.1:1", "--units", "0"], 69, "cannot be reached"),
            (["serve", "--port", "0", "--store", "postgres://u@127.0.0.1:1/x"], 69, "connect"),
            // `hostaddr` keeps libpq from looking up the text that it mistakes for the host.
            (["audit", "--store", "postgres://u:p@ss@127.0.0.1:1/x?hostaddr=127.0.0.1"], 78, "write it as %40"),
            (["serve", "--port", "0", "--maximum-hold", "31d"], 64, "--maximum-hold must be from"),
            (["serve", "--port", "0", "--maximum-hold", "1m", "--hold", "2m"], 64, "--hold must be from"),
            (["serve", "--port", "0", "--cart-lines", "129"], 64, "--cart-lines must be from"),
            (["serve", "--port", "0", "--backend-holds"], 64, "RESERVATION_BACKEND_TOKEN"),
            (["serve", "--port", "0", "--backend-confirms"], 64, "RESERVATION_BACKEND_TOKEN"),
            (["serve", "--port", "0", "--backend-confirms", "--buyers-confirm"], 64, "contradict"),
            (["audit", "--schema", "shop"], 64, "--schema is only for PostgreSQL"),
            (["serve", "--port", "0", "--rate", "1e-300"], 64, "--rate"),
        ])
    func mistakes(arguments: [String], status: Int32, word: String) async throws {
        let result = try await run(arguments)
        #expect(result.status == .exited(status))
        #expect(result.errors.contains(word), "\(result.errors)")
    }

    @Test(
        "serve refuses invalid Redis settings with status 64, and names the option that helps",
        arguments: [
            (["--node", "127.0.0.1:1"], "scheme"),
            // The plaintext password check treats this spelling of ::1 as a remote host.
            (["--node", "redis://:pw@[0::1]:1"], "--unsafe-plaintext-password"),
            (["--node", "redis://127.0.0.1:1", "--node-timeout", "2"], "--node-timeout is 2 s"),
            (["--node", "redis://127.0.0.1:1", "--drift-factor", "2"], "--drift-factor is 2"),
            (["--node", "redis://127.0.0.1:1", "--queue-node", "127.0.0.1:1"], "scheme"),
            (["--node", "redis://127.0.0.1:1", "--queue-node", "redis://:pw@[0::1]:1"], "--unsafe-plaintext"),
        ])
    func badServers(options: [String], word: String) async throws {
        let folder = try makeTemporaryDirectory("service")
        defer { removeRecursively(folder) }
        let result = try await run(["serve", "--port", "0", "--store", "sqlite:\(folder)/r.sqlite"] + options)
        #expect(result.status == .exited(64))
        #expect(result.errors.hasPrefix("reservation-service: ") && result.errors.contains(word), "\(result.errors)")
    }

    @Test("A named store gets demonstration stock only with --demo", arguments: [[], ["--no-demo"], ["--demo"]])
    func demonstrationStock(options: [String]) async throws {
        let http = WebClient()
        defer { http.close() }
        let status = try await serve(["--log-level", "critical"] + options) { url in
            let status = try await http.send(WebClient.Request(.GET, "\(url)/v1/items/poster")).head.status
            #expect(status == (options == ["--demo"] ? 200 : 404))
        }
        #expect(status == .exited(0))
    }

    @Test("serve stops its private Redis and exits cleanly even if it was started with SIGCHLD ignored")
    func childSignalIgnored() async throws {
        let status = try await serve(["--log-level", "critical"], after: "trap '' CHLD;")
        #expect(status == .exited(0))
    }

    @Test("serve survives more connections than its limit of open files, and answers again once they are closed")
    func fewOpenFiles() async throws {
        let status = try await serve(["--log-level", "critical", "--rate", "100000"], after: "ulimit -n 200;") { url in
            // The service accepts 100. The others must fit into the backlog, which has 128 places on macOS.
            try await Self.crowd(220, at: try #require(url.split(separator: ":").last))
        }
        #expect(status == .exited(0))
    }

    /// Keeps `count` connections open for some seconds, a third of them busy. Then a new request must be answered.
    private static func crowd(_ count: Int, at port: Substring) async throws {
        let script = """
            import socket, sys, time, urllib.request
            address = ("127.0.0.1", int(sys.argv[1]))
            crowd = [socket.create_connection(address) for _ in range(int(sys.argv[2]))]
            busy = crowd[:len(crowd) // 3]
            end = time.monotonic() + 5
            while time.monotonic() < end:
                for one in busy: one.send(b"GET /v1/items HTTP/1.1\\r\\nHost: x\\r\\n\\r\\n")
                for one in busy: one.recv(1 << 16)
            for one in crowd: one.close()
            urllib.request.urlopen(f"http://127.0.0.1:{address[1]}/healthz", timeout=30)
            """
        let result = try await Subprocess.run(
            .name("python3"), arguments: ["-c", script, "\(port)", "\(count)"],
            environment: Self.environment.updating(["http_proxy": nil]),
            output: .discarded, error: .string(limit: 4_096))
        #expect(result.terminationStatus == .exited(0), "\(result.standardError)")
    }
}
