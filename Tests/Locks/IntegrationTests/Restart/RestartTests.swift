import InMemoryLogging
import Logging
import RedisLocks
import TestSupport
import Testing

/// With the patient ttl, a pause lasts a minute. No test waits for its end.
@Suite("One server that restarts, by default", .timeLimit(.minutes(5)))
struct RestartTests {
    @Test("A new server grants the first lock to a call that cannot wait, and a flush starts no pause")
    func newServer() async throws {
        try await withLocks { server, locks in
            #expect(try await locks.attempt("a").attempt == .granted)
            try server.command("FLUSHALL")
            #expect(try await locks.attempt("b").attempt == .granted)
            #expect(try await stranger(at: server.url) == .granted)
            try server.command("FLUSHALL")
            try server.command("CLIENT", "KILL", "TYPE", "normal")
            #expect(try await locks.withLock("c") { _ in try await locks.status(of: "c").nodes[0].quarantine } == nil)
        }
    }

    @Test("Tasks that share one name on a new server all get it, although their waits are shorter than its delay")
    func shortWaits() async throws {
        try await withLocks { _, locks in
            try await locks.connect()
            async let first = locks.withLock("a", wait: .milliseconds(250)) { _ in 1 }
            async let second = locks.acquireIfAvailable("b", as: .fair)
            #expect(try await first == 1)
            #expect(try await second != nil)
        }
    }

    @Test("After an empty restart, all clients and modes pause, and the log says so once")
    func emptyRestart() async throws {
        let handler = InMemoryLogHandler()
        try await withLocks(logger: Logger(label: "test") { _ in handler }) { server, locks in
            let lease = try await locks.acquire("a")
            let events = lease.events
            try server.restartEmpty()
            #expect(await isRenewed(events))
            #expect(try await locks.attempt("b").attempt == .paused)
            #expect(try await stranger(at: server.url) == .paused)
            for mode in [LockMode.fair, .shared] {
                let error = await #expect(throws: LockError.self) {
                    try await locks.acquire("c", as: mode, wait: .zero)
                }
                #expect(error?.message.contains("Its `run_id` has changed") == true)
                #expect(try #require(error?.remainingPause) <= .milliseconds(62_600))
            }
            #expect(try await locks.status(of: "b").nodes[0].quarantine != nil)
            try await waitUntil("the pause is logged") { handler.entries.contains { $0.isOfPause } }
            try await lease.release()
        }
        #expect(handler.entries.count { $0.isOfPause } == 1)
        #expect(!handler.entries.contains { $0.message.description.hasPrefix("Lease") && $0.level > .debug })
    }

    @Test("With `restartGuard = .on`, a holder keeps its lock, and the pause applies besides the quarantine")
    func strictGuard() async throws {
        let strict = RedisLocks.Configuration.patient.with { $0.restartGuard = .on }
        try await withLocks(configuration: strict) { server, locks in
            try await locks.initialize()
            let lease = try await locks.acquire("a")
            let events = lease.events
            try server.restartEmpty()
            #expect(await isRenewed(events))
            #expect(try await stranger(at: server.url, strict) == .paused)
            // This ends the quarantine, but not the pause.
            try server.command("HSET", "redis-locks:boot", "since", "0")
            #expect(try await stranger(at: server.url, strict) == .paused)
            try await lease.release()
        }
    }

    @Test("A snapshot with the record makes new clients pause, but a client that takes no locks does not write it")
    func snapshot() async throws {
        try await RedisTestServer.with { server in
            #expect(try await stranger(at: server.url) == .granted)
            try server.command("SAVE")
            try server.restart()
            let record = try server.command("HGET", "redis-locks:boot", "state")
            try await RedisLocks.with(.node(server.url), configuration: .patient.with { $0.takesLocks = false }) {
                let status = try await $0.status(of: "a")
                #expect(status.nodes[0].quarantine != nil)
            }
            #expect(try server.command("HGET", "redis-locks:boot", "state") == record)
            #expect(try await stranger(at: server.url) == .paused)
            #expect(try await stranger(at: server.url, .patient.with { $0.restartGuard = .unsafeOff }) == .granted)
        }
    }

    @Test("A server pauses unless it syncs every write, or is declared durable", arguments: ["always", "everysec"])
    func durability(appendfsync: String) async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["appendonly yes", "appendfsync \(appendfsync)"]
        try await RedisTestServer.with(options) { server in
            #expect(try await stranger(at: server.url) == .granted)
            try server.terminate()
            try server.restart()
            try await RedisLocks.with(.node(server.url, isDurable: true), configuration: .patient) {
                let attempt = try await $0.attempt("declared").attempt
                #expect(attempt == .granted)
            }
            try server.terminate()
            try server.restart()
            #expect(try await stranger(at: server.url) == (appendfsync == "always" ? .granted : .paused))
        }
    }

    @Test("A server that is out of memory gets the pause as soon as it accepts writes again")
    func outOfMemory() async throws {
        var options = RedisTestServer.Options()
        options.maxMemory = "100kb"
        options.maxMemoryPolicy = "noeviction"
        try await withLocks(options) { server, locks in
            try await locks.connect()
            try server.restartEmpty()
            try await locks.connect()
            #expect(try await locks.attempt("a").attempt == .paused)
            try server.command("CONFIG", "SET", "maxmemory", "0")
            try await waitUntil("the record is written") { try server.command("EXISTS", "redis-locks:boot") == "1" }
            #expect(try await stranger(at: server.url) == .paused)
        }
    }

    @Test(
        "A user who may not use the record pauses for a restart that it has seen",
        arguments: ["~a ~b ~{*}:fence +@all", "~* +@all -hset"])
    func withoutRecord(rights: String) async throws {
        var options = RedisTestServer.Options()
        options.users = ["limited on >secret \(rights)"]
        try await RedisTestServer.with(options) { server in
            let url = server.url(user: "limited", password: "secret")
            try await RedisLocks.with(.node(url), configuration: .patient) { locks in
                let lease = try await locks.acquire("a")
                try server.restartEmpty()
                #expect(await lease.lost() == .taken)
                #expect(try await locks.attempt("b").attempt == .paused)
            }
        }
    }

    @Test("A user who may not call INFO honours the pause that another client has started")
    func withoutInfo() async throws {
        var options = RedisTestServer.Options()
        options.users = ["blind on >secret ~* +@all -info"]
        try await withLocks(options) { server, locks in
            let url = server.url(user: "blind", password: "secret")
            #expect(try await stranger(at: url) == .granted)
            try await locks.connect()
            try server.restartEmpty()
            try await locks.connect()
            #expect(try await stranger(at: url) == .paused)
        }
    }

    @Test("The records of a run are written back after a crash, and the run records its end")
    func job() async throws {
        try await RedisTestServer.with { server in
            let read = {
                try ["{job}:job:{done}:fence", "{job}:job:{attempt}:fence"].map { try server.command("GET", $0) }
            }
            var before: [String] = []
            try await RedisLocks.with(.node(server.url), configuration: .patient) { locks in
                _ = try await locks.runOnce("job", occurrence: 5) { lease in
                    before = try read()
                    let events = lease.events
                    try server.restartEmpty()
                    #expect(await isRenewed(events))
                    try await locks.connect()
                    #expect(try read() == before)
                }
            }
            #expect(before[0].hasPrefix("5 ") && before[1].contains("unfinished"))
            #expect(try read()[0] == before[0] && read()[1].contains("succeeded"))
        }
    }

    @Test("A process that has only skipped a yearly job writes its record back for two years")
    func retention() async throws {
        try await withLocks { server, locks in
            let year = Duration.seconds(365 * 86_400)
            try await RedisLocks.with(.node(server.url), configuration: .patient) {
                _ = try await $0.runOnce("job", every: year) { _ in }
            }
            try await locks.runOnce("job", every: year) { _ in }
            try server.restartEmpty()
            try await locks.connect()
            #expect(try Int(server.command("TTL", "{job}:job:{done}:fence")) ?? 0 > 700 * 86_400)
        }
    }

    @Test(
        "A job's record replaces only an earlier one",
        arguments: [
            ("4 other", true), ("3 forgotten", true), ("4 forgotten", false), ("5 other", false), ("6 other", false),
        ])
    func laterRecord(kept: String, isReplaced: Bool) async throws {
        try await withLocks { server, locks in
            try await locks.runOnce("job", occurrence: 5) { _ in }
            let own = try server.command("GET", "{job}:job:{done}:fence")
            try server.command("SET", "{job}:job:{done}:fence", kept)
            try server.command("SAVE")
            try server.restart()
            try await locks.connect()
            #expect(try server.command("GET", "{job}:job:{done}:fence") == (isReplaced ? own : kept))
        }
    }
}

/// The result of one attempt by a new client.
func stranger(at url: String, _ configuration: RedisLocks.Configuration = .patient) async throws -> Attempt {
    try await RedisLocks.with(.node(url), configuration: configuration) { try await $0.attempt("stranger").attempt }
}

extension InMemoryLogHandler.Entry {
    fileprivate var isOfPause: Bool {
        level == .warning && message.description.hasPrefix("Lock node grants no new locks")
    }
}
