import ArgumentParser
import Foundation
import RedisLocks
import Synchronization
import TestSupport
import Testing

@testable import BenchKit

/// Tests runs on servers that the harness has not started, where its actions are restricted.
@Suite(.timeLimit(.minutes(5))) struct GivenServerTests {
    @Test func `the Markdown report is written even if the JSON file cannot be`() async throws {
        var options = RedisTestServer.Options()
        options.users = ["bench on >secret ~* &* +@all -scan"]
        try await RedisTestServer.with(options) { server in
            try await withTemporaryDirectory { folder in
                let node = server.url(user: "bench", password: "secret")
                let (json, markdown) = ("\(folder)/gone/run.json", "\(folder)/run.md")
                try FileManager.default.createDirectory(atPath: "\(folder)/gone", withIntermediateDirectories: true)
                let command = try BenchCommand.parse([
                    "--node", node, "--only", "one-task", "--rounds", "1", "--seconds", "0.05", "--json", json,
                    "--markdown", markdown,
                ])
                try FileManager.default.removeItem(atPath: "\(folder)/gone")
                await #expect(throws: ExitCode.self) { try await command.run() }
                let report = try String(contentsOfFile: markdown, encoding: .utf8)
                let rows = report.split(separator: "\n").filter { $0.hasPrefix("| ") }.dropFirst(2)
                #expect(rows.map { $0.split(separator: "|")[0] } == [" library, withLock ", " raw ", " plain "])
                #expect(rows.allSatisfy { $0.hasSuffix("| 0 |") }, "Every row must report zero errors")
            }
        }
    }

    @Test func `the harness neither writes nor changes the restart record on servers from --node`() async throws {
        let own = try await Servers.start(3)
        defer { own.cleanUp() }
        // Simulate a durable server that has restarted. The fleet's clients know that it may vote, but ours does not.
        let durable = try RawConnection(own.endpoints[0])
        try durable.query(["HSET", "redis-locks:boot", "rid", "earlier", "since", "0", "kept", "now"])
        let given = try Servers.given(own.endpoints.map(\.url))
        try await OpenedLibrary.with(given) { library in
            try await library.locks.acquire("seat").release()
        }
        #expect(try durable.query(["HGETALL", "redis-locks:boot"]) == "rid\nearlier\nsince\n0\nkept\nnow")
        for endpoint in own.endpoints.dropFirst() {
            #expect(try RawConnection(endpoint).query(["EXISTS", "redis-locks:boot"]) == "0")
        }
    }

    @Test func `private servers are measured with the restart guard, as users have it`() async throws {
        let own = try await Servers.start(3)
        defer { own.cleanUp() }
        try await OpenedLibrary.with(own) { library in
            #expect(try RawConnection(own.endpoints[2]).query(["HGET", "redis-locks:boot", "since"]) == "0")
            // As after a restart, the nodes have forgotten their grants and must not vote.
            for endpoint in own.endpoints { try RawConnection(endpoint).query(["FLUSHALL"]) }
            let error = await #expect(throws: LockError.self) {
                try await library.locks.acquire("seat", wait: .upTo(.zero)).release()
            }
            #expect(error?.code == .quorumUnreachable)
        }
    }

    @Test func `an idle server from --node is not reported as shared`() async throws {
        let own = try await Servers.start(1)
        defer { own.cleanUp() }
        let given = try Servers.given(own.endpoints.map(\.url))
        #expect(try await given.company() == Servers.Company())
    }

    @Test func `another client's ordinary commands are not counted as the contender's reads`() async throws {
        let own = try await Servers.start(1)
        defer { own.cleanUp() }
        let somebody = try RawConnection(own.endpoints[0])
        let isOver = Atomic(false)
        async let traffic: Void = onThread {
            while !isOver.load(ordering: .relaxed) {
                try somebody.query(["GET", "page"])
                try somebody.query(["XADD", "log", "MAXLEN", "1", "*", "a", "b"])
            }
        }
        // Stop the traffic even after a throw, because the end of the scope waits for it.
        defer { isOver.store(true, ordering: .relaxed) }
        let given = try Servers.given(own.endpoints.map(\.url))
        var context = Context(options: .quick, servers: given, progress: Progress(workloads: 1))
        context.company = try await given.company()
        isOver.store(true, ordering: .relaxed)
        try await traffic
        #expect(context.company == Servers.Company(isLocking: false, isReading: true))
        let contender = try RawContender(
            "raw", nodes: given.endpoints, commands: try LockWorkload.plainCommands(on: given.endpoints),
            settings: .init(prefix: "seat:", names: 1, maximumPairs: 10))
        let samples = try await Rounds(context, on: given).run([contender]) { _ in }
        let row = ResultRow.of(
            contender, in: "a", nodes: 1, workers: 1, samples: samples[0], raw: nil, plain: nil)
        #expect(row.readsPerOp == nil && row.commandsPerOp == 2)
    }

    @Test func `a server on which another client locks is reported as shared, unless it is private`() async throws {
        let own = try await Servers.start(1)
        defer { own.cleanUp() }
        let given = try Servers.given(own.endpoints.map(\.url))
        let somebody = try RawContender(
            "somebody", nodes: own.endpoints, commands: try LockWorkload.plainCommands(on: own.endpoints),
            settings: .init(prefix: "seat:", names: 1))
        let watcher = try RawConnection(own.endpoints[0])
        async let locking = somebody.run(seconds: 3)
        try await waitUntil("somebody locks") { try ServerStats(watcher).commands["evalsha"]?.calls ?? 0 > 0 }
        #expect(try await own.company() == Servers.Company())
        #expect(try await given.company() == Servers.Company(isLocking: true, isReading: true))
        #expect(try await locking.errors == 0)
    }
}
