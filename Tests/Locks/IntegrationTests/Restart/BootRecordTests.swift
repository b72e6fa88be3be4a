import InMemoryLogging
import Logging
import RedisLocks
import Synchronization
import TestSupport
import Testing

@Suite("A restart guard whose requests fail", .timeLimit(.minutes(5)))
struct BootRecordTests {
    /// Runs `body` while the server pauses after an empty restart.
    private func withPause(rights: String = "", _ body: (RedisTestServer) async throws -> Void) async throws {
        var options = RedisTestServer.Options()
        options.users = ["limited on >secret \(rights)"]
        try await withLocks(options) { server, locks in
            try await locks.connect()
            try server.restartEmpty()
            try await locks.connect()
            try await body(server)
        }
    }

    @Test("A user who may not touch the record is warned once, with the server's reason")
    func denial() async throws {
        let log = InMemoryLogHandler()
        try await withPause(rights: "~a ~{*}:fence +@all") { server in
            let nodes = LockNodes.node(server.url(user: "limited", password: "secret"))
            try await RedisLocks.with(nodes, configuration: .patient, logger: Logger(label: "test") { _ in log }) {
                try await $0.withLock("a") { _ in }
                try server.command("CLIENT", "KILL", "USER", "limited")
                try await $0.withLock("a") { _ in }
                let status = try await $0.status(of: "a")
                #expect(status.nodes[0].warnings.count == 1 && status.nodes[0].warnings[0].contains("NOPERM"))
            }
        }
        #expect(log.warnings(mentioning: "NOPERM").count == 1)
    }

    @Test("A user who may only read the record honors the pauses of others")
    func reader() async throws {
        try await withPause(rights: "~* +@all -hset") { server in
            let url = server.url(user: "limited", password: "secret")
            // The record lacks this ttl, so the client tries to write.
            let configuration = RedisLocks.Configuration.patient.with {
                ($0.maximumTTL, $0.ttl) = (.seconds(600), .seconds(600))
            }
            try await RedisLocks.with(.node(url), configuration: configuration) { locks async throws in
                for _ in 0..<2 {
                    #expect(try await locks.attempt("a").attempt == .paused)
                    #expect(try await locks.status(of: "a").nodes[0].warnings.count == 1)
                }
            }
        }
    }

    @Test("Such a user also honors a pause that outlasts its own")
    func readerWithOwnPause() async throws {
        var options = RedisTestServer.Options()
        options.users = ["limited on >secret ~* +@all -hset"]
        try await RedisTestServer.with(options) { server in
            // The pause for this ttl lasts about two seconds.
            let configuration = RedisLocks.Configuration.patient.with {
                ($0.ttl, $0.nodeTimeout) = (.milliseconds(100), nil)
            }
            let nodes = LockNodes.node(server.url(user: "limited", password: "secret"))
            try await RedisLocks.with(nodes, configuration: configuration) { locks in
                try await locks.connect()
                try server.restartEmpty()
                try await locks.connect()
                let now = try #require(Int64(server.info("server")["server_time_usec"] ?? "")) / 1000
                try server.command("HSET", "redis-locks:boot", "pause_end", "\(now + 62_000)")
                try await waitUntil("the client has met the longer pause") {
                    let error = await #expect(throws: LockError.self) {
                        try await locks.acquire("a", ttl: .seconds(60), wait: .zero)
                    }
                    return error?.remainingPause ?? .seconds(60) > .seconds(3)
                }
            }
        }
    }

    @Test("One unknown error does not make a new client miss the pause")
    func oneError() async throws {
        try await withPause { server in
            try await FaultProxy.with(to: server.port) { proxy async throws in
                let isFirst = Once()
                proxy.set(.requests) { $0.isOfRecord && isFirst.take() ? .tooManyKeys(for: $0) : .pass }
                #expect(try await stranger(at: proxy.url) == .paused)
                #expect(!isFirst.take())
            }
        }
    }

    @Test("After lasting unknown errors, a client shares its pause as soon as it can")
    func lastingErrors() async throws {
        try await RedisTestServer.with { server in
            try await FaultProxy.with(to: server.port) { proxy in
                try await RedisLocks.with(.node(proxy.url), configuration: .patient) { locks in
                    try await locks.connect()
                    proxy.set(.requests) { $0.isOfRecord ? .tooManyKeys(for: $0) : .pass }
                    try server.restartEmpty()
                    try await locks.connect()
                    #expect(try await locks.attempt("a").attempt == .paused)
                    proxy.heal()
                    try await waitUntil("the record is written") {
                        try server.command("EXISTS", "redis-locks:boot") == "1"
                    }
                    #expect(try await stranger(at: server.url) == .paused)
                }
            }
        }
    }

    @Test("A durable server pauses only if three CONFIG GETs get no response", arguments: [2, 3])
    func silence(lostResponses: Int) async throws {
        var options = RedisTestServer.Options()
        options.isPersistent = true
        try await RedisTestServer.with(options) { server in
            #expect(try await stranger(at: server.url) == .granted)
            try server.restart()
            try await FaultProxy.with(to: server.port) { proxy in
                let losses = (0..<lostResponses).map { _ in Once() }
                proxy.set(.replies) { $0.arguments[0] == "CONFIG" && losses.contains { $0.take() } ? .cut : .pass }
                let record = try server.command("HGET", "redis-locks:boot", "state")
                try await RedisLocks.with(.node(proxy.url), configuration: .patient) { locks in
                    try await locks.connect()
                    try await waitUntil("the client has decided") {
                        try server.command("HGET", "redis-locks:boot", "state") != record
                    }
                }
                #expect(try await stranger(at: server.url) == (lostResponses == 3 ? .paused : .granted))
            }
        }
    }
}

private final class Once: Sendable {
    private let isTaken = Atomic(false)

    func take() -> Bool { !isTaken.exchange(true, ordering: .relaxed) }
}

extension FaultProxy.Request {
    fileprivate var isOfRecord: Bool { script == nil && arguments.dropFirst(3).first == "redis-locks:boot" }
}
