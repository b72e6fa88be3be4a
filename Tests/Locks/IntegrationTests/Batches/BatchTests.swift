import Foundation
import TestSupport
import Testing

@testable import RedisLocks

@Suite("Batches on a real server", .timeLimit(.minutes(5)))
struct BatchTests {
    private func withRig(
        _ configuration: RedisLocks.Configuration = .patient, _ body: (RedisTestServer, NodeRig) async throws -> Void
    ) async throws {
        try await RedisTestServer.with { server in
            try await NodeRig.with(server.url, configuration: configuration) { try await body(server, $0) }
        }
    }

    private static func isBatch(_ request: FaultProxy.Request) -> Bool {
        request.arguments[0] == "EVALSHA" && request.script == nil
    }

    @Test(
        "The acquires of one reactor turn take one script call for every 32 of them",
        arguments: [(1, 1), (2, 1), (32, 1), (33, 2), (100, 4)])
    func size(requests: Int, scripts: Int) async throws {
        try await withRig { server, rig in
            let count = try await server.scripts {
                let tokens = await rig.turn(NodeRequest.acquires(requests)).compactMap(\.token)
                #expect(Set(tokens).count == requests && tokens == tokens.sorted())
            }
            #expect(count == scripts)
        }
    }

    @Test("Releases are sent before acquires, so that a released name can be acquired in the same turn")
    func releasesFirst() async throws {
        try await withRig { server, rig in
            _ = await rig.turn(NodeRequest.acquires(10))
            let count = try await server.scripts {
                let responses = await rig.turn(
                    (0..<10).flatMap { [.release("seat:\($0)", by: 0), .acquire("seat:\($0)", by: 1)] })
                #expect(responses.compactMap(\.token).count == 10)
                #expect(responses.count { $0 == .reply(.released(1)) } == 10)
            }
            #expect(count == 2)
        }
    }

    @Test("Turning `batchesRequests` off disables batches and the sharding probe")
    func setting() async throws {
        try await withRig(.patient.with { $0.batchesRequests = false }) { server, rig in
            let count = try await server.scripts { _ = await rig.turn(NodeRequest.acquires(10)) }
            #expect(try count == 10 && server.calls(of: ["eval"]) == 0)
        }
    }

    @Test("A request whose deadline has passed fails without affecting the rest of its batch")
    func deadlines() async throws {
        try await withRig { _, rig in
            let responses = await rig.turn(NodeRequest.acquires(5), timeouts: [.seconds(60), .zero])
            #expect(responses.map { $0.token != nil } == [true, false, true, true, true])
        }
    }

    @Test("The manual's ACL user can send batches, and a forbidden name does not fail the other names of its batch")
    func permissions() async throws {
        let manual = URL(filePath: #filePath).appending(path: "../../../../../docs/operating/redis.md").standardized
        let page = try String(contentsOf: manual, encoding: .utf8)
        let rule = try #require(page.split(separator: "\n").first { $0.hasPrefix("ACL SETUSER locks reset") })
        try await RedisTestServer.with { server in
            #expect(try server.send(rule.split(separator: " ").map(String.init)) == .text("OK"))
            try await NodeRig.with(server.url(user: "locks", password: "PASSWORD")) { rig async throws in
                #expect(try await server.scripts { _ = await rig.turn(NodeRequest.acquires(10)) } == 1)
                #expect(try server.command("ACL", "LOG").isEmpty)
                let responses = await rig.turn(NodeRequest.acquires(3, of: "seat:more") + [.acquire("other", by: 0)])
                #expect(responses.compactMap(\.token).count == 3)
                #expect(responses[3].failure?.effect == .permanent)
            }
        }
    }

    @Test("A batch grants no lock to a user who lacks the GET permission that a release needs")
    func withoutGet() async throws {
        try await RedisTestServer.with { server in
            try server.command("ACL", "SETUSER", "blind", "on", ">secret", "~*", "+@all", "-get")
            try await NodeRig.with(server.url(user: "blind", password: "secret")) { rig in
                #expect(await rig.turn(NodeRequest.acquires(5)).allSatisfy { $0.failure?.effect == .permanent })
            }
        }
    }

    @Test(
        "On a server that is out of memory, a batch grants nothing, but still releases locks and reports held names",
        arguments: [0, 4_000_000_000_000_000])
    func fullServer(top: Int64) async throws {
        try await withRig { server, rig in
            _ = await rig.turn((0..<3).map { .acquire("seat:\($0)", by: 0, top: top) })
            try server.command("CONFIG", "SET", "maxmemory", "1")
            let responses = await rig.turn(
                [.release("seat:0", by: 0), .release("seat:1", by: 0)]
                    + (2..<5).map { .acquire("seat:\($0)", by: 2, top: top * 2) })
            #expect(responses[..<2].allSatisfy { $0 == .reply(.released(1)) })
            #expect(responses[2].failure == nil && responses[2].token == nil)
            #expect(responses[3...].allSatisfy { $0.failure?.effect == .notApplied })
            #expect(try server.command("KEYS", "seat:*") == "seat:2")
        }
    }

    @Test("A batch succeeds after the server's script cache was flushed")
    func flushedScripts() async throws {
        try await withRig { server, rig in
            try server.command("SCRIPT", "FLUSH")
            #expect(await rig.turn(NodeRequest.acquires(10)).compactMap(\.token).count == 10)
        }
    }

    @Test("If a batch's reply is lost, all its acquires are ambiguous, and repeating them grants new tokens")
    func lostAnswer() async throws {
        try await RedisTestServer.with { server in
            try await FaultProxy.with(to: server.port) { proxy in
                try await NodeRig.with(proxy.url) { rig in
                    proxy.set(.replies) { Self.isBatch($0) ? .cut : .pass }
                    #expect(await rig.turn(NodeRequest.acquires(5)).allSatisfy { $0.failure?.effect == .ambiguous })
                    let lost = try #require(try server.lastToken())
                    proxy.set(.replies, .pass)
                    await rig.warmUp()
                    #expect(await rig.turn(NodeRequest.acquires(5)).allSatisfy { $0.token ?? 0 > lost })
                }
            }
        }
    }

    @Test("A proxy's error makes a batch of releases ambiguous, because the script may have run")
    func errorOfProxy() async throws {
        try await RedisTestServer.with { server in
            try await FaultProxy.with(to: server.port) { proxy in
                try await NodeRig.with(proxy.url) { rig in
                    _ = await rig.turn(NodeRequest.acquires(2))
                    let reply = "*1\r\n*2\r\n:1\r\n:1\r\n"
                    proxy.set(.replies) { Self.isBatch($0) ? .replace(reply, with: "-ERR upstream?\r\n") : .pass }
                    let responses = await rig.turn([.release("seat:0", by: 0), .release("seat:1", by: 0)])
                    #expect(responses.allSatisfy { $0.failure?.effect == .ambiguous })
                }
            }
        }
    }

    @Test(
        "Under the failover guard, a batch takes one script call, and a pause or a missing confirmation affects all of it"
    )
    func failoverGuard() async throws {
        try await RedisTestGroup.with { group in
            try await NodeRig.with(group.url, configuration: .guarded()) { rig in
                _ = await rig.turn([.checkReplicas])
                let paused = await rig.turn(NodeRequest.acquires(10))
                #expect(paused.allSatisfy { if case .reply(.quarantined) = $0 { true } else { false } })
                #expect(await rig.turn([.initialize(isForced: true)]) == [.reply(.initialized)])
                let count = try await group.master.scripts {
                    #expect(await rig.turn(NodeRequest.acquires(10)).compactMap(\.token).count == 10)
                }
                #expect(count == 1)
            }
            // Only this WAIT has to time out, so it gets a client of its own.
            let hurried = RedisLocks.Configuration.guarded().with {
                $0.fixedTimers.longestReplicaWait = .milliseconds(100)
            }
            try await NodeRig.with(group.url, configuration: hurried) { rig in
                for replica in group.replicas { try replica.pause() }
                let unconfirmed = await rig.turn(NodeRequest.acquires(10, of: "more"))
                for replica in group.replicas { try replica.resume() }
                #expect(unconfirmed.allSatisfy { $0.failure?.effect == .ambiguous })
            }
        }
    }

    @Test("A batch that is queued behind a WAIT is split up on the next connection, which may lead to a proxy")
    func nextConnection() async throws {
        try await RedisTestGroup.with { group in
            try await FaultProxy.with(to: group.master.port) { proxy in
                try await NodeRig.with(proxy.url, configuration: .guarded()) { rig in
                    #expect(await rig.turn([.initialize(isForced: true)]) == [.reply(.initialized)])
                    proxy.set(.requests) { $0.arguments.starts(with: ["WAIT", "1"]) ? .hold : .pass }
                    async let first = rig.turn([.acquire("first", by: 0)])
                    try await proxy.waitForHeld(.requests, count: 1)
                    let turns = await rig.turns
                    async let batch = rig.turn(NodeRequest.acquires(5))
                    try await waitUntil("the batch was asked for") { await rig.turns > turns }
                    // This ping fails at the end of a turn, by which time the batch has been handed to the connection.
                    _ = await rig.turn([.ping], timeouts: [.zero])
                    proxy.set(.requests, .pass)
                    proxy.cut()
                    _ = await (first, batch)
                    let later = proxy.seen.requests.filter { $0.connection > 1 && $0.arguments.contains("seat:0") }
                    #expect(!later.isEmpty && later.allSatisfy { !$0.arguments.contains("seat:1") })
                }
            }
        }
    }

    @Test("A batch grants nothing during the pause after a restart")
    func pause() async throws {
        try await RedisTestServer.with { server in
            try await NodeRig.with(server.url) { rig in
                try server.restartEmpty()
                while await rig.turn([.ping]) != [.reply(.pong)], !Task.isCancelled {}
                try await waitUntil("the requests share a script again") {
                    try await server.scripts {
                        let responses = await rig.turn(NodeRequest.acquires(10))
                        #expect(
                            responses.allSatisfy { if case .quarantined = $0.acquireOutcome { true } else { false } })
                    } == 1
                }
            }
        }
    }

    @Test("Requests to a Cluster are not batched, even if their names share a hash tag")
    func cluster() async throws {
        try await RedisTestCluster.with(.init()) { cluster in
            let master = try cluster.master(of: "{hall}")
            try await NodeRig.with(master.url, configuration: .unguarded) { rig in
                _ = await rig.turn(NodeRequest.acquires(10, of: "{hall}:warm"))
                let count = try await master.scripts {
                    #expect(await rig.turn(NodeRequest.acquires(10, of: "{hall}")).compactMap(\.token).count == 10)
                }
                #expect(count == 10)
            }
        }
    }
}
