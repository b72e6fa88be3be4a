import CRawRedis
import RedisLocks
import TestSupport
import Testing

@testable import BenchKit

/// The baselines on real servers: they must do the work that they are compared by.
@Suite(.serialized) struct RawLoopTests {
    private static func contender(
        _ servers: Servers, _ commands: [LockCommands], depth: Int = 1, names: Int, half: RawContender.Half = .both,
        pairs: Int, hasPipelinedRelease: Bool = false
    ) throws -> RawContender {
        try RawContender(
            "raw", nodes: servers.endpoints, commands: commands,
            settings: .init(
                depth: depth, prefix: "seat:", names: names, hasPipelinedRelease: hasPipelinedRelease, half: half,
                maximumPairs: pairs))
    }

    private static func majority(_ servers: Servers, pairs: Int) throws -> RawContender {
        try RawContender(
            "raw, majority", nodes: servers.endpoints, commands: try LockWorkload.plainCommands(on: servers.endpoints),
            settings: .init(prefix: "seat:", names: 1, awaitsMajority: true, maximumPairs: pairs))
    }

    /// The plain loop releases by a script.
    private static func releases(_ connection: RawConnection) throws -> Int {
        try ServerStats(connection).commands["evalsha"]?.calls ?? 0
    }

    private static func value(_ key: String, on servers: Servers, node: Int = 0) throws -> String {
        try RawConnection(servers.endpoints[node]).query(["GET", key])
    }

    /// The last token that a node has given out, whatever for.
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

    @Test func `the raw loop trims the stream for the same owners as the library`() async throws {
        let servers = try await Servers.start(1)
        defer { servers.cleanUp() }
        try await OpenedLibrary.with(servers) { library in
            let monitor = try RawConnection(servers.endpoints[0])
            try monitor.query(["MONITOR"])
            for _ in 0..<500 { try await library.locks.acquire("seat:0", ttl: Context.ttl).release() }
            _ = try await Self.contender(servers, library.commands, names: 1, pairs: 500).run(seconds: 100)
            try RawConnection(servers.endpoints[0]).query(["ECHO", "seat:0:end"])
            let seen = CommandCapture.seen(of: "seat:0") { monitor.nextLine(milliseconds: 100_000) }
            let acquires = zip(seen, seen.dropFirst()).filter { $0.0.first == "SET" }
            // After a stall, the library asks by its script.
            #expect(acquires.count >= 900)
            for (set, add) in acquires {
                #expect([set, add] == library.commands[0].acquire.filled(name: "seat:0", owner: set[2]))
            }
            for half in [acquires.prefix(400), acquires.suffix(400)] {
                #expect(Set(half.map { $0.1.contains("MAXLEN") }) == [true, false])
            }
        }
    }

    @Test(arguments: [1, 3]) func `a loop that spells its commands sends as many bytes, to the same effect`(nodes: Int)
        async throws
    {
        let servers = try await Servers.start(nodes)
        defer { servers.cleanUp() }
        try await OpenedLibrary.with(servers) { library in
            let connection = try RawConnection(servers.endpoints[0])
            let received = {
                let lines = try connection.query(["INFO", "stats"]).split(whereSeparator: \.isNewline)
                return try #require(
                    lines.first { $0.hasPrefix("total_net_input_bytes:") }.flatMap { Int($0.dropFirst(22)) })
            }
            var bytes: [Int] = []
            for isSpelt in [false, true] {
                // A name whose length has three digits.
                let loop = try RawContender(
                    "raw", nodes: servers.endpoints, commands: library.commands,
                    settings: .init(
                        prefix: String(repeating: "x", count: 99), names: 1, spellsCommands: isSpelt,
                        maximumPairs: 1_000, seed: 1))
                let before = try received()
                let sample = try await loop.run(seconds: 100)
                #expect(sample.operations == 1_000 && sample.errors == 0)
                bytes.append(try received() - before)
            }
            // Less than a byte for each pair: other connections may have said something.
            #expect(abs(bytes[0] - bytes[1]) < 1_000 && bytes[0] > 300_000)
        }
    }

    @Test func `with several nodes every node is asked, in batches too`() async throws {
        let servers = try await Servers.start(3)
        defer { servers.cleanUp() }
        try await OpenedLibrary.with(servers) { library in
            let contender = try Self.contender(servers, library.commands, depth: 8, names: 16, pairs: 160)
            // A client that is far away, or whose nodes' clocks are ahead, has been here before.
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

    @Test func `a majority is enough for one loop, and what the others answer later is counted`() async throws {
        let servers = try await Servers.start(3)
        defer { servers.cleanUp() }
        let contender = try Self.majority(servers, pairs: 3)
        let watcher = try RawConnection(servers.endpoints[0])
        // Its late answers differ from those of the others: all are refusals.
        let late = try RawConnection(servers.endpoints[2])
        try late.query(["SET", "seat:0", "somebody else"])
        try servers.pause(2)
        async let running = contender.run(seconds: 30)
        try await waitUntil("two have answered all") { try Self.releases(watcher) == 3 }
        try servers.resume(2)
        let sample = try await running
        #expect(sample.operations == 3 && sample.errors == 6)
        #expect(try Self.releases(late) == 3)
        // What was late is not taken for an answer to the next run.
        try late.query(["DEL", "seat:0"])
        let next = try await contender.run(seconds: 30)
        #expect(next.operations == 3 && next.errors == 0)
    }

    @Test func `a node that answers nothing gets only so many requests`() async throws {
        let servers = try await Servers.start(3)
        defer { servers.cleanUp() }
        let contender = try Self.majority(servers, pairs: 1000)
        try servers.pause(2)
        await #expect(throws: BenchmarkError.self) { try await contender.run(seconds: 30) }
        #expect(try Self.releases(RawConnection(servers.endpoints[0])) == 4)
    }

    @Test func `a lock that somebody else holds is counted as an error, not as a pair that was quick`() async throws {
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

    @Test func `one half takes what the other releases`() async throws {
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

    @Test func `releases that are not waited for are counted, and all of them arrive`() async throws {
        let servers = try await Servers.start(1)
        defer { servers.cleanUp() }
        let commands = try LockWorkload.plainCommands(on: servers.endpoints)
        let sample = try await Self.contender(
            servers, commands, names: 1, pairs: 50, hasPipelinedRelease: true
        ).run(seconds: 30)
        #expect(sample.operations == 50 && sample.errors == 0)
        #expect(try Self.value("seat:0", on: servers).isEmpty)
    }

    @Test func `a hold is kept between the halves`() async throws {
        let servers = try await Servers.start(1)
        defer { servers.cleanUp() }
        let commands = try LockWorkload.plainCommands(on: servers.endpoints)
        let contender = try RawContender(
            "raw", nodes: servers.endpoints, commands: commands,
            settings: .init(prefix: "seat:", names: 1, maximumPairs: 5, holdMicroseconds: 10_000))
        let sample = try await contender.run(seconds: 30)
        #expect(sample.operations == 5 && sample.errors == 0 && sample.seconds >= 0.05)
    }

    @Test(arguments: [1, 3])
    func `what is told to a task are real locks on every node, too`(nodes: Int) async throws {
        let servers = try await Servers.start(nodes)
        defer { servers.cleanUp() }
        try await OpenedLibrary.with(servers) { library in
            let before = try await library.locks.acquire("seat")
            try await before.release()
            let contender = try RelayContender(nodes: servers.endpoints, commands: library.commands, key: "seat")
            for _ in 0..<2 {
                let sample = try await contender.run(seconds: 0.05)
                #expect(sample.operations > 0 && sample.errors == 0)
            }
            for node in 0..<nodes {
                let counter = try #require(try Self.lastToken(on: servers, node: node))
                #expect(counter > before.fencingToken)
                #expect(try Self.value("seat", on: servers, node: node).isEmpty)
            }
            let after = try await library.locks.acquire("seat")
            let refused = try await contender.run(seconds: 0.01)
            #expect(refused.errors == refused.operations)
            try await after.release()
        }
    }

    @Test(arguments: [1, 3])
    func `a thread that serves many tasks takes real locks for them`(nodes: Int) async throws {
        let servers = try await Servers.start(nodes)
        defer { servers.cleanUp() }
        try await OpenedLibrary.with(servers) { library in
            let contender = try CrowdRelayContender(
                nodes: servers.endpoints, commands: library.commands, prefix: "seat:", workers: 8)
            for _ in 0..<2 {
                let sample = try await contender.run(seconds: 0.05)
                #expect(sample.operations > 0 && sample.errors == 0 && sample.byWorker.count == 8)
            }
            let taken = try await library.locks.acquire("seat:3")
            #expect(try await contender.run(seconds: 0.05).errors > 0)
            try await taken.release()
            for worker in 0..<8 { #expect(try Self.value("seat:\(worker)", on: servers).isEmpty) }
        }
    }

    @Test func `a server that stands still ends the run, whoever waits for its answer`() async throws {
        let servers = try await Servers.start(1)
        defer { servers.cleanUp() }
        let (nodes, patience) = (servers.endpoints, Duration.milliseconds(100))
        let commands = try LockWorkload.plainCommands(on: nodes)
        let contenders: [any Contender] = [
            try RawContender(
                "raw", nodes: nodes, commands: commands, settings: .init(prefix: "a", names: 1, patience: patience)),
            try RelayContender(nodes: nodes, commands: commands, key: "b", patience: patience),
            try CrowdRelayContender(nodes: nodes, commands: commands, prefix: "c", workers: 2, patience: patience),
        ]
        let watcher = try RawConnection(nodes[0], patience: patience)
        try servers.pause(0)
        for contender in contenders {
            let error = await #expect(throws: BenchmarkError.self) { try await contender.run(seconds: 30) }
            #expect(error?.description.contains("no answer in time") == true)
        }
        let error = #expect(throws: BenchmarkError.self) { try watcher.query(["PING"]) }
        #expect(error?.description.contains("did not answer PING: no answer in time") == true)
    }

    @Test func `a server that is not there is named, and one that hangs up ends the run`() async throws {
        #expect(throws: BenchmarkError.self) { try RawConnection(Endpoint("redis://127.0.0.1:1")) }
        let servers = try await Servers.start(1)
        let contender = try Self.contender(
            servers, try LockWorkload.plainCommands(on: servers.endpoints), names: 1, pairs: 0)
        servers.cleanUp()
        await #expect(throws: BenchmarkError.self) { try await contender.run(seconds: 30) }
    }
}
