import CRawRedis
import RedisLocks
import TestSupport
import Testing

@testable import BenchKit

/// Checks on real servers that the baselines do the same work as the library, so that the comparison is fair.
@Suite(.serialized, .timeLimit(.minutes(5))) struct RawLoopTests {
    private static func contender(
        _ servers: Servers, _ commands: [LockCommands], depth: Int = 1, names: Int, half: RawContender.Half = .both,
        pairs: Int
    ) throws -> RawContender {
        try RawContender(
            "raw", nodes: servers.endpoints, commands: commands,
            settings: .init(
                depth: depth, prefix: "seat:", names: names, half: half,
                maximumPairs: pairs))
    }

    private static func majority(_ servers: Servers, pairs: Int) throws -> RawContender {
        try RawContender(
            "plain", nodes: servers.endpoints, commands: try LockWorkload.plainCommands(on: servers.endpoints),
            settings: .init(prefix: "seat:", names: 1, maximumPairs: pairs))
    }

    /// The plain loop uses a script only to release.
    private static func releases(_ connection: RawConnection) throws -> Int {
        try ServerStats(connection).commands["evalsha"]?.calls ?? 0
    }

    private static func value(_ key: String, on servers: Servers, node: Int = 0) throws -> String {
        try RawConnection(servers.endpoints[node]).query(["GET", key])
    }

    /// Returns the last token that a node has issued for any name.
    private static func lastToken(on servers: Servers, node: Int = 0) throws -> Int64? {
        let connection = try RawConnection(servers.endpoints[node])
        guard servers.endpoints.count == 1 else {
            let last = try connection.query(["ZREVRANGE", "{redis-locks:lanes}:fence", "0", "0", "WITHSCORES"])
            return last.split(separator: "\n").last.flatMap { Int64($0) }
        }
        let facts = try connection.query(["XINFO", "STREAM", "{redis-locks:tokens}:fence"]).split(separator: "\n")
        guard let id = facts.firstIndex(of: "last-generated-id") else { return nil }
        let parts = facts[id + 1].split(separator: "-").compactMap { Int64($0) }
        return parts.count == 2 ? parts[0] * 1000 + parts[1] : nil
    }

    private static func raiseLanes(_ node: Endpoint, by microseconds: Int) throws {
        let connection = try RawConnection(node)
        let key = "{redis-locks:lanes}:fence"
        let lanes = try connection.query(["ZRANGE", key, "0", "-1"]).split(separator: "\n")
        for lane in lanes { try connection.query(["ZINCRBY", key, "\(microseconds)", String(lane)]) }
    }

    @Test func `the raw loop takes and releases real locks, with tokens that only grow`() async throws {
        let servers = try await Servers.start(1)
        defer { servers.cleanUp() }
        try await OpenedLibrary.with(servers) { library in
            let before = try await library.locks.acquire("seat:0")
            try await before.release()
            let sample = try await Self.contender(servers, library.commands, names: 1, pairs: 100).run(seconds: 30)
            #expect(sample.operations == 100 && sample.errors == 0 && sample.latencies.totalCount == 100)
            let counter = try #require(try Self.lastToken(on: servers))
            #expect(counter >= before.fencingToken + 100)
            #expect(try Self.value("seat:0", on: servers).isEmpty)
            let after = try await library.locks.acquire("seat:0")
            #expect(after.fencingToken > counter)
            try await after.release()
        }
    }

    @Test func `the raw loop sends the same two scripts as the library`() async throws {
        let servers = try await Servers.start(1)
        defer { servers.cleanUp() }
        try await OpenedLibrary.with(servers) { library in
            let monitor = try RawConnection(servers.endpoints[0])
            try monitor.query(["MONITOR"])
            _ = try await Self.contender(servers, library.commands, names: 1, pairs: 1).run(seconds: 100)
            try RawConnection(servers.endpoints[0]).query(["ECHO", "seat:0:end"])
            let seen = CommandCapture.seen(of: "seat:0") { monitor.nextLine(milliseconds: 100_000) }
            #expect(seen.map(\.first) == ["EVALSHA", "EVALSHA"])
            #expect(try CommandCapture.commands(in: seen, name: "seat:0") == library.commands[0])
        }
    }

    @Test func `the raw loop sends every batch to all nodes`() async throws {
        let servers = try await Servers.start(3)
        defer { servers.cleanUp() }
        try await OpenedLibrary.with(servers) { library in
            let contender = try Self.contender(servers, library.commands, depth: 8, names: 16, pairs: 160)
            // Simulate tokens from a client that is far away, or whose nodes' clocks are ahead.
            for node in servers.endpoints { try Self.raiseLanes(node, by: 60_000_000) }
            let raised = try (0..<3).compactMap { try Self.lastToken(on: servers, node: $0) }.max() ?? 0
            let sample = try await contender.run(seconds: 30)
            #expect(sample.operations == 160 && sample.firstError == nil)
            for node in 0..<3 {
                #expect(try Self.lastToken(on: servers, node: node) ?? 0 >= raised + 160)
                for name in [0, 15] { #expect(try Self.value("seat:\(name)", on: servers, node: node).isEmpty) }
            }
        }
    }

    @Test func `the raw loop continues after a majority has answered, and still counts the late answers`() async throws
    {
        let servers = try await Servers.start(3)
        defer { servers.cleanUp() }
        let contender = try Self.majority(servers, pairs: 3)
        let watcher = try RawConnection(servers.endpoints[0])
        // The late node refuses every request, so its answers differ from those of the others.
        let late = try RawConnection(servers.endpoints[2])
        try late.query(["SET", "seat:0", "somebody else"])
        try servers.pause(2)
        async let running = contender.run(seconds: 30)
        try await waitUntil("two have answered all") { try Self.releases(watcher) == 3 }
        try servers.resume(2)
        let sample = try await running
        #expect(sample.operations == 3 && sample.errors == 6)
        #expect(try Self.releases(late) == 3)
        // The late answers must not be mistaken for answers to the next run.
        try late.query(["DEL", "seat:0"])
        let next = try await contender.run(seconds: 30)
        #expect(next.operations == 3 && next.errors == 0)
    }

    @Test func `the raw loop stops sending and fails when a silent node falls too far behind`() async throws {
        let servers = try await Servers.start(3)
        defer { servers.cleanUp() }
        let contender = try Self.majority(servers, pairs: 1000)
        try servers.pause(2)
        await #expect(throws: BenchmarkError.self) { try await contender.run(seconds: 30) }
        #expect(try Self.releases(RawConnection(servers.endpoints[0])) == 4)
    }

    @Test func `the raw loop counts a lock that is held elsewhere as an error`() async throws {
        let servers = try await Servers.start(1)
        defer { servers.cleanUp() }
        try await OpenedLibrary.with(servers) { library in
            let lease = try await library.locks.acquire("seat:0")
            for commands in [library.commands, try LockWorkload.plainCommands(on: servers.endpoints)] {
                let sample = try await Self.contender(servers, commands, names: 1, pairs: 5).run(seconds: 30)
                #expect(sample.errors == 10)
            }
            #expect(lease.isValid)
            try await lease.release()
        }
    }

    @Test func `a release-only loop releases the locks of an acquire-only loop`() async throws {
        let servers = try await Servers.start(1)
        defer { servers.cleanUp() }
        let commands = try LockWorkload.plainCommands(on: servers.endpoints)
        let taken = try await Self.contender(servers, commands, depth: 4, names: 20, half: .acquire, pairs: 20)
            .run(seconds: 30)
        #expect(taken.errors == 0 && taken.operations == 20)
        #expect(try Self.value("seat:19", on: servers).utf8.count == 40)
        let released = try await Self.contender(servers, commands, depth: 4, names: 20, half: .release, pairs: 20)
            .run(seconds: 30)
        #expect(released.errors == 0 && released.operations == 20)
        #expect(try Self.value("seat:19", on: servers).isEmpty)
    }

    @Test func `the raw loop and a query both time out on a stopped server`() async throws {
        let servers = try await Servers.start(1)
        defer { servers.cleanUp() }
        let (nodes, patience) = (servers.endpoints, Duration.milliseconds(100))
        let commands = try LockWorkload.plainCommands(on: nodes)
        let contender = try RawContender(
            "raw", nodes: nodes, commands: commands, settings: .init(prefix: "a", names: 1, patience: patience))
        let watcher = try RawConnection(nodes[0], patience: patience)
        try servers.pause(0)
        let failure = await #expect(throws: BenchmarkError.self) { try await contender.run(seconds: 30) }
        #expect(failure?.description.contains("no answer in time") == true)
        let error = #expect(throws: BenchmarkError.self) { try watcher.query(["PING"]) }
        #expect(error?.description.contains("did not answer PING: no answer in time") == true)
    }

    @Test func `connecting to a closed port fails, and the raw loop fails when its server disconnects`() async throws {
        #expect(throws: BenchmarkError.self) { try RawConnection(Endpoint("redis://127.0.0.1:1")) }
        let servers = try await Servers.start(1)
        let contender = try Self.contender(
            servers, try LockWorkload.plainCommands(on: servers.endpoints), names: 1, pairs: 0)
        servers.cleanUp()
        await #expect(throws: BenchmarkError.self) { try await contender.run(seconds: 30) }
    }
}
