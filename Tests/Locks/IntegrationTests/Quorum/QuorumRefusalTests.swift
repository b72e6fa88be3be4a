import Foundation
import Hiredis
import RedisLocks
import TestSupport
import Testing

/// Rows 31 to 36 and 44 of the fault matrix: nodes that answer with an error.
@Suite("Quorum faults: nodes that refuse requests", .timeLimit(.minutes(5)))
struct QuorumRefusalTests {
    @Test(
        "Row 31: nodes that may evict keys are refused on connecting, but a minority of them is tolerated",
        arguments: [1, 2])
    func eviction(count: Int) async throws {
        try await RedisTestQuorum.with { quorum in
            for server in quorum.servers.prefix(count) {
                try server.command("CONFIG", "SET", "maxmemory", "100mb")
                try server.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
            }
            let configuration = RedisLocks.Configuration.patient.with { $0.restartGuard = .unsafeOff }
            try await quorum.withClient(configuration) { locks in
                if count == 1 {
                    try await locks.acquire("x", wait: .once).release()
                } else {
                    let error = try await refusal(locks, wait: .patient)
                    #expect(error.code == .misconfigured)
                    #expect(error.description.contains("allkeys-lru"))
                }
                try await quorum.waitUntilFree("x")
            }
        }
    }

    @Test("Row 31: with `unsafeAllowEviction`, memory pressure evicts a lock, and two clients hold it")
    func evicted() async throws {
        var server = RedisTestServer.Options()
        server.maxMemory = "3mb"
        server.maxMemoryPolicy = "allkeys-lru"
        let configuration = RedisLocks.Configuration.patient.with { $0.unsafeAllowEviction = true }
        try await withNodes(.init(count: 1, server: server), configuration: configuration) { quorum, locks in
            let lease = try await locks.acquire("x")
            let filler = String(repeating: "f", count: 10_000)
            var keys = 0
            while try quorum.servers[0].command("EXISTS", "x", "{x}:fence") != "0" {
                try #require(keys < 100_000)
                keys += 1
                try quorum.servers[0].command("SET", "filler-\(keys)", filler)
            }
            try await RedisLocks.with(.node(quorum.urls[0]), configuration: configuration) { others in
                let second = try await others.acquire("x", wait: .once)
                #expect(lease.isValid && second.isValid)
                #expect(second.fencingToken > lease.fencingToken, "the clock alone keeps tokens increasing")
            }
        }
    }

    @Test("Row 32: nodes that are out of memory grant no new locks, but still renew and release held ones")
    func outOfMemory() async throws {
        try await withNodes { quorum, locks in
            // Only the holder has the short timeouts that a short ttl needs.
            try await quorum.withReadyClient(.renewing) { holder in
                let lease = try await holder.acquire("x")
                for server in quorum.servers.prefix(2) { try server.command("CONFIG", "SET", "maxmemory", "100kb") }
                let error = try await refusal(locks, "y")
                #expect(error.code == .quorumUnreachable)
                #expect(error.refusals.count == 2 && error.refusals.allSatisfy { $0.contains("OOM") })
                #expect(await isRenewed(lease.events))
                try await lease.release()
            }
            try await quorum.waitUntilFree("x")
            try await quorum.waitUntilFree("y")
        }
    }

    @Test("Row 33: nodes that cannot write their snapshot (MISCONF) do not vote until they accept writes again")
    func diskTrouble() async throws {
        try await withTemporaryDirectory { folder in
            var server = RedisTestServer.Options()
            let place = "\(folder)/place"
            server.configuration = ["save 86400 1", "dir \(place)"]
            mkdir(place, 0o700)
            try await withNodes(.init(server: server)) { quorum, locks in
                rmdir(place)
                for server in quorum.servers.prefix(2) {
                    #expect(throws: TestSupportError.self) { try server.command("SAVE") }
                    try server.command("BGSAVE")
                    try await waitUntil("the snapshot has failed") {
                        try server.command("INFO", "persistence").contains("rdb_last_bgsave_status:err")
                    }
                }
                let error = try await refusal(locks)
                #expect(error.code == .quorumUnreachable)
                #expect(error.refusals.count == 2 && error.refusals.allSatisfy { $0.contains("MISCONF") })
                for server in quorum.servers {
                    try server.command("CONFIG", "SET", "stop-writes-on-bgsave-error", "no")
                }
                try await locks.acquire("x", wait: .patient).release()
            }
        }
    }

    @Test("Row 34: nodes that are busy with an endless script do not vote until an operator kills the script")
    func busy() async throws {
        var server = RedisTestServer.Options()
        server.configuration = ["busy-reply-threshold 1"]
        try await withNodes(.init(server: server)) { quorum, locks in
            try await withThrowingTaskGroup(of: Void.self) { group in
                for url in quorum.urls.prefix(2) {
                    group.addTask {
                        let client = try RedisClient(url: RedisURL(url))
                        let ended = try await client.command(
                            RedisCommand("EVAL", "while true do end", "0"), timeout: .seconds(60))
                        #expect(ended.serverError != nil)
                        await client.close(timeout: .seconds(1))
                    }
                }
                for server in quorum.servers.prefix(2) {
                    try await waitUntil("the script runs") {
                        try server.send(["GET", "x"]).description.hasPrefix("BUSY")
                    }
                }
                let error = try await refusal(locks)
                #expect(error.code == .quorumUnreachable)
                #expect(error.refusals.count == 2 && error.refusals.allSatisfy { $0.contains("BUSY") })
                for server in quorum.servers.prefix(2) { try server.command("SCRIPT", "KILL") }
                try await group.waitForAll()
                try await locks.acquire("x", wait: .patient).release()
            }
        }
    }

    @Test("Row 35: nodes that are loading their data do not vote until they have finished")
    func loading() async throws {
        var server = RedisTestServer.Options()
        server.configuration = ["key-load-delay 0", "loading-process-events-interval-bytes 1024"]
        let configuration = RedisLocks.Configuration.tenSecondsPerRequest.with { $0.restartGuard = .unsafeOff }
        try await withNodes(.init(server: server), configuration: configuration) { quorum, locks in
            // With these tokens, a slow node has no reason to ask for a second round.
            try quorum.setTokens(of: "x", to: [1, 1, 1])
            for server in quorum.servers.prefix(2) {
                for key in 0..<2_000 { try server.command("SETRANGE", "filler-\(key)", "2000", "x") }
                try server.command("CONFIG", "SET", "rdbcompression", "no")
                try server.command("SAVE")
                let conf = try readText("\(server.folder)/redis.conf")
                // At 40 ms for each key, loading lasts until the test takes the delay back.
                try writeText(
                    conf.replacing("key-load-delay 0", with: "key-load-delay 40000"), to: "\(server.folder)/redis.conf")
            }
            for server in quorum.servers.prefix(2) { try server.restartWithoutWaiting() }
            for server in quorum.servers.prefix(2) {
                try await waitUntil("the server loads") {
                    (try? server.send(["GET", "x"]).description.hasPrefix("LOADING")) ?? false
                }
            }
            let error = try await refusal(locks)
            #expect(error.code == .quorumUnreachable)
            #expect([.won, .notNeeded].contains(error.outcomes[2]))
            #expect(error.description.contains("LOADING"), "\(error)")
            for server in quorum.servers.prefix(2) { try server.command("CONFIG", "SET", "key-load-delay", "0") }
            try await locks.acquire("x", wait: .patient).release()
        }
    }

    @Test(
        "Row 36: a wrong password at a majority fails at once with `misconfigured`, and the error contains no password")
    func wrongPassword() async throws {
        var server = RedisTestServer.Options()
        server.password = "the-right-one"
        try await RedisTestQuorum.with(.init(server: server)) { quorum in
            let urls = quorum.servers.enumerated().map { $1.url(password: $0 == 0 ? "the-right-one" : "hush-hush") }
            try await RedisLocks.with(.redlock(urls), configuration: .patient.with { $0.restartGuard = .unsafeOff }) {
                locks in
                let error = try await refusal(locks, wait: .patient)
                #expect(error.code == .misconfigured)
                #expect(!"\(error) \(error.nodes)".contains("hush-hush") && !"\(error)".contains("the-right-one"))
                try await quorum.waitUntilFree("x")
            }
        }
    }

    @Test(
        "Row 36: a missing permission at a majority fails at once with `misconfigured`, and the error names the command"
    )
    func missingPermission() async throws {
        var server = RedisTestServer.Options()
        server.users = ["worker on >hush-hush ~* &* +@all -evalsha -eval"]
        try await RedisTestQuorum.with(.init(server: server)) { quorum in
            let urls = quorum.servers.enumerated().map {
                $0 == 0 ? $1.url : $1.url(user: "worker", password: "hush-hush")
            }
            try await RedisLocks.with(.redlock(urls), configuration: .patient.with { $0.restartGuard = .unsafeOff }) {
                locks in
                let error = try await refusal(locks, wait: .patient)
                #expect(error.code == .misconfigured)
                #expect(error.description.contains("evalsha") && !error.description.contains("hush-hush"))
            }
        }
    }

    /// Returns the manual's ACL rule without the permission `missing`.
    private static func permissions(without missing: String) throws -> String {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../../../docs/operating/redis.md")
        let line = try String(contentsOf: file, encoding: .utf8).split(separator: "\n").first {
            $0.hasPrefix("ACL SETUSER locks")
        }
        let words = try #require(line).split(separator: " ").dropFirst(2).filter { $0 != missing }
        return words.joined(separator: " ").replacing(">PASSWORD", with: ">hush-hush")
    }

    @Test(
        "The documented permissions are enough for Redlock, and without one of them, the error says to grant permissions",
        arguments: ["", "+zadd"])
    func documentedPermissions(missing: String) async throws {
        var server = RedisTestServer.Options()
        server.users = [try Self.permissions(without: missing)]
        try await RedisTestQuorum.with(.init(server: server)) { quorum in
            let urls = quorum.servers.map { $0.url(user: "locks", password: "hush-hush") }
            try await RedisLocks.with(.redlock(urls), configuration: .patient) { locks in
                _ = try await locks.initializeNodes(force: true)
                guard missing != "+zadd" else {
                    let error = try await refusal(locks, "seat:1")
                    #expect(error.code == .misconfigured && error.message.contains("grant the permissions"))
                    return
                }
                // The status waits for all nodes, so each has its lanes before a majority hurries ahead.
                try await locks.acquire("seat:1").release()
                _ = try await locks.status(of: "seat:1")
                for _ in 0..<100 { try await locks.acquire("seat:1").release() }
                _ = try await locks.status(of: "seat:1")
                // Only the first lock, which creates the lanes, needs more than the script's short path.
                let counts = try quorum.servers[0].commandCounts()
                #expect(counts["zadd", default: 0] >= 100 && counts["zscore", default: 0] <= 10, "\(counts)")
            }
        }
    }

    enum Corruption: String, CaseIterable {
        case word, list, exhausted

        func put(_ quorum: RedisTestQuorum, at index: Int) throws {
            let server = quorum.servers[index]
            switch self {
            case .word: try server.command("SET", Keyspace.unprefixed.lanesKey, "abc")
            case .list: try server.command("RPUSH", Keyspace.unprefixed.lanesKey, "1")
            case .exhausted: try quorum.setToken(of: "x", to: 9_007_199_254_740_991, at: index)
            }
        }

        var words: String {
            switch self {
            case .word, .list: "WRONGTYPE"
            case .exhausted: "EXHAUSTED"
            }
        }
    }

    @Test(
        "Row 44: a node with corrupt tokens does not vote, a majority of them gives `misconfigured`, and no lock key remains",
        arguments: Corruption.allCases, [1, 2])
    func corruptTokens(_ corruption: Corruption, count: Int) async throws {
        try await withNodes { quorum, locks in
            for index in 0..<count { try corruption.put(quorum, at: index) }
            if count == 1 {
                let lease = try await locks.acquire("x", wait: .patient)
                #expect(try quorum.tokens(of: "x").suffix(2).contains(lease.fencingToken))
                try await lease.release()
            } else {
                let error = try await refusal(locks, wait: .patient)
                #expect(error.code == .misconfigured)
                #expect(error.description.contains(corruption.words))
            }
            try await quorum.waitUntilFree("x")
        }
    }
}
