import TestSupport
import Testing

@testable import RedisLocks

/// Holders and waiters run as separate processes, which can be killed. The server counts their requests.
@Suite("Waiting without polling, across processes", .timeLimit(.minutes(5)))
struct WaitingProcessTests {
    @Test("Waiters get the lock when a killed holder's key expires, and do not poll until then")
    func killedHolder() async throws {
        try await withLocks { server, locks in
            try await withTemporaryDirectory { folder in
                let holder = try StepWorker(
                    "holder", "acquire,gate:never", urls: [server.url], store: server, folder: folder, firstID: 0,
                    ttl: .seconds(60))
                let token = try #require(Int64(try await holder.wait(for: "done acquire ")))
                let others = try (0..<2).map { _ in try RedisLocks(.node(server.url), configuration: .patient) }
                let order = VisitLog()
                let tasks = ([locks] + others).flatMap { client in
                    (0..<4).map { _ in
                        Task {
                            try await client.withLock("x", wait: .upTo(.seconds(600))) { lease in
                                order.enter(lease.fencingToken)
                                order.leave()
                            }
                        }
                    }
                }
                try await server.waitUntilTracking(clients: 3)
                try holder.process.kill()
                try await waitUntil("all clients have registered") { try server.registrationCount() >= 3 }
                let asked = try await server.settledCount()
                try await Task.sleep(for: .seconds(1))  // sleep: the test checks that no waiter polls
                #expect(try server.commands()["evalsha", default: 0] == asked)
                #expect(try server.remaining("x") > 0, "the key must not have expired yet")
                // Skips most of the lease, which is long so that it outlasts stalls.
                try server.command("PEXPIRE", "x", "1000")
                try await waitUntil("a waiter gets the lock") { !order.tokens.isEmpty }
                for task in tasks { try await task.value }
                // Each client asks for the new expiry, on its timer and on the server's notification. Each of the 12
                // grants then costs up to four calls: a release, and an acquire from each client that it wakes.
                #expect(try server.commands()["evalsha", default: 0] - asked <= 3 * 3 + 12 * 4)
                #expect(order.overlaps == 0 && order.tokens.count == 12 && order.tokens.allSatisfy { $0 > token })
                for other in others { await other.shutdown() }
            }
        }
    }

    @Test("On a quorum, a waiter gets the lock when a killed holder's keys expire, and does not poll until then")
    func killedHolderOfQuorum() async throws {
        try await withNodes { quorum, locks in
            try await withTemporaryDirectory { folder in
                let holder = try StepWorker(
                    "holder", "acquire,gate:never", urls: quorum.urls, store: quorum.servers[0], folder: folder,
                    firstID: 0,
                    ttl: .seconds(60))
                let token = try #require(Int64(try await holder.wait(for: "done acquire ")))
                try await quorum.waitUntilHeld("x", by: [0, 1, 2])
                async let waiting = locks.acquire("x", wait: .upTo(.seconds(600)))
                try await waitUntil("all nodes track") { try await locks.engine.trackingNodeCount(for: "x") == 3 }
                try await waitUntil("a majority has registered the name") {
                    try quorum.servers.count { try $0.registeredCount() > 0 } >= 2
                }
                try holder.process.kill()
                var asked: [Int] = []
                for server in quorum.servers { asked.append(try await server.settledCount()) }
                try await Task.sleep(for: .seconds(1))  // sleep: the test checks that no waiter polls
                #expect(try quorum.servers.map { try $0.evaluations } == asked)
                #expect(try quorum.holders(of: "x") == [0, 1, 2], "the key must not have expired yet")
                // Skips most of the lease, which is long so that it outlasts stalls.
                for server in quorum.servers { try server.command("PEXPIRE", "x", "1000") }
                let lease = try await waiting
                #expect(lease.fencingToken > token)
                // Allows for one attempt at the new expiry, one when a majority should be free, and a few more if the
                // nodes' clocks differ slightly.
                for (server, asked) in zip(quorum.servers, asked) { #expect(try server.evaluations - asked <= 16) }
                try await lease.release()
            }
        }
    }

    @Test(
        "A release for which up to 64 clients wait, some in other processes, costs at most three acquires per client"
    )
    func herd() async throws {
        // With this ttl the winners never renew, however slow the machine is. A renewal would count as a script call.
        let ttl = Duration.seconds(3_600)
        var configuration = RedisLocks.Configuration.patient
        (configuration.ttl, configuration.maximumTTL) = (ttl, ttl)
        try await withLocks { [configuration] server, _ in
            try await withTemporaryDirectory { folder in
                // The workers also wait for "x", but only clients in this process wait for "y".
                for name in ["x", "y"] { try server.command("SET", name, "foreign", "PX", "600000") }
                let workers = try (0..<8).map { index in
                    try StepWorker(
                        "worker\(index)", "acquire,gate:never", urls: [server.url], store: server, folder: folder,
                        firstID: index * 1000, wait: .seconds(600), ttl: ttl)
                }
                let clients = try (0..<56).map { _ in try RedisLocks(.node(server.url), configuration: configuration) }
                // The winner keeps the lock, so that no second release adds to the count.
                let tasks = clients.flatMap { client in
                    ["x", "x", "y"].map { name in
                        Task { try await client.withLock(name, wait: .upTo(.seconds(600))) { _ in await endless() } }
                    }
                }
                try await waitUntil("all tasks wait") { clients.allSatisfy { $0.engine.waiterCount == 3 } }
                try await server.waitUntilTracking(clients: 64)
                try await waitUntil("all clients have registered") { try server.registrationCount() >= 64 + 56 }
                for (name, count) in [("x", 64), ("y", 56)] {
                    let asked = try await server.settledCount()
                    try server.command("DEL", name)
                    try await waitUntil("all clients have asked") { try server.calls(of: ["evalsha"]) >= asked + count }
                    // A client that finds the name kept for an older waiter asks again when that waiter has taken it,
                    // or is late.
                    #expect(try await server.settledCount() <= asked + 3 * count)
                }
                for worker in workers { try worker.process.kill() }
                for task in tasks { task.cancel() }
                for task in tasks { _ = await task.result }
                for client in clients { await client.shutdown() }
            }
        }
    }

    @Test("A client that is already waiting for another name sends only one acquire for each notification")
    func warmLoser() async throws {
        try await withLocks { server, locks in
            for name in ["other", "x"] { try server.command("SET", name, "foreign", "PX", "600000") }
            async let other = locks.acquire("other", wait: .upTo(.seconds(600)))
            try await server.waitUntilRegistered()
            async let waiting = locks.acquire("x", wait: .upTo(.seconds(600)))
            try await server.waitUntilRegistered(2)
            for change in 1...3 {
                let asked = try server.evaluations
                // Simulates a lost race: the client is notified of a change, but the name is still held.
                try server.command("PEXPIRE", "x", "\(600_000 + change * 1_000)")
                try await server.waitUntilRegistered(2)
                #expect(try server.evaluations == asked + 1, "after change \(change)")
            }
            try server.command("DEL", "x", "other")
            for lease in try await [waiting, other] { try await lease.release() }
        }
    }

    @Test("A process whose tasks always want the lock still lets another one have its turn", arguments: [2, 5])
    func turnsInRealTime(_ count: Int) async throws {
        try await withLocks { server, busy in
            try await RedisLocks.with(.node(server.url), configuration: .patient) { other in
                let order = VisitLog()
                let tasks = (0..<count).map { _ in
                    Task {
                        while !Task.isCancelled {
                            try await busy.withLock("job") { lease in
                                order.enter(lease.fencingToken)
                                order.leave()
                            }
                        }
                    }
                }
                try await waitUntil("the busy tasks are running") { order.tokens.count > 100 }
                for _ in 0..<10 {
                    try await other.withLock("job", wait: .upTo(.seconds(5))) { lease in
                        order.enter(lease.fencingToken)
                        order.leave()
                    }
                }
                for task in tasks { task.cancel() }
                for task in tasks { _ = await task.result }
                #expect(order.overlaps == 0 && order.tokens == order.tokens.sorted())
            }
        }
    }
}

/// Suspends until the task is cancelled.
private func endless() async {
    let (stream, continuation) = AsyncStream.makeStream(of: Never.self)
    for await _ in stream {}
    continuation.finish()
}

extension RedisTestServer {
    fileprivate var evaluations: Int { get throws { try commands()["evalsha", default: 0] } }

    /// The key's remaining ttl in milliseconds.
    fileprivate func remaining(_ name: String) throws -> Int { try Int(command("PTTL", name)) ?? -2 }
}
