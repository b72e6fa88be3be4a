import InMemoryLogging
import Logging
import TestSupport
import Testing

@testable import RedisLocks

/// What a waiter costs the server is counted there. Times are looked at only where they are the subject. Foreign locks
/// and waits last longer than a test may take, so that no timer can hide a missing announcement.
@Suite("Waiting without polling, on real servers", .timeLimit(.minutes(5)))
struct WaitingTests {
    @Test("Nothing is sent while a lock is waited for; its release wakes the waiter")
    func release() async throws {
        try await withLocks { server, locks in
            try server.command("SET", "job", "foreign", "PX", "600000")
            async let waiting = locks.acquire("job", wait: .upTo(.seconds(600)))
            try await server.waitUntilRegistered()
            let before = try server.commandsBesidesProbes()
            try await Task.sleep(for: .seconds(1))  // sleep: what happens meanwhile is the subject
            #expect(try server.commandsBesidesProbes() == before)
            try server.command("DEL", "job")
            let lease = try await waiting
            let after = try server.commands()
            #expect(after["evalsha", default: 0] - before["evalsha", default: 0] == 1)
            try await lease.release()
        }
    }

    @Test("A holder that was killed is followed by a waiter that does not poll")
    func expiry() async throws {
        try await withLocks { server, locks in
            try await locks.acquire("warm").release()
            // Another waiter turns tracking on, because a waiter polls until then.
            try await whileWaiting(server, locks) {
                let before = try server.commands()["evalsha", default: 0]
                try server.command("SET", "other", "dead", "PX", "600000")
                async let waiting = locks.acquire("other", wait: .upTo(.seconds(600)))
                try await server.waitUntilRegistered(2)
                try server.command("PEXPIRE", "other", "1000")
                let lease = try await waiting
                let asked = try server.commands()["evalsha", default: 0] - before
                // Refused, registered, taken, and a look at the new expiry unless a stall has outlasted it. The server
                // may notice the expiry just before or just after our own clock.
                #expect((3...5).contains(asked))
                try await lease.release()
            }
        }
    }

    @Test("A server that is emptied wakes those who wait")
    func flush() async throws {
        for command in ["FLUSHALL", "FLUSHDB"] {
            try await withLocks { server, locks in
                try server.command("SET", "job", "foreign", "PX", "600000")
                async let waiting = locks.acquire("job", wait: .upTo(.seconds(600)))
                try await server.waitUntilRegistered()
                let before = try server.commands()["evalsha", default: 0]
                try server.command(command)
                try await waiting.release()
                #expect(try server.commands()["evalsha", default: 0] - before == 2, "one acquire, one release")
            }
        }
    }

    @Test("Those whom one message wakes ask in common writes")
    func commonWrites() async throws {
        try await withLocks { server, locks in
            for index in 0..<60 { try server.command("SET", "job:\(index)", "foreign", "PX", "600000") }
            let tasks = (0..<60).map { index in
                Task { try await locks.acquire("job:\(index)", wait: .upTo(.seconds(600))) }
            }
            try await server.waitUntilRegistered(60)
            try await locks.waitUntilParked(60)
            let before = await locks.engine.writeCount
            try server.command("FLUSHALL")
            for task in tasks { _ = try await task.value }
            // A packet takes several requests.
            #expect(await locks.engine.writeCount - before <= 30)
            for task in tasks { try await task.value.release() }
        }
    }

    @Test("A renewal costs each waiting process one look, and a release one acquire")
    func herd() async throws {
        try await withLocks { server, locks in
            try server.command("SET", "job", "foreign", "PX", "600000")
            let others = try (0..<8).map { _ in try RedisLocks(.node(server.url), configuration: .patient) }
            let order = VisitLog()
            let tasks = (others + others).map { other in
                Task {
                    try await other.withLock("job", wait: .upTo(.seconds(600))) {
                        order.enter($0.fencingToken); order.leave()
                    }
                }
            }
            try await server.waitUntilTracking(clients: 8)
            try await waitUntil("all have registered") { try server.registrationCount() >= 8 }
            try await waitUntil("all have asked again") { try server.calls(of: ["evalsha"]) >= 16 }
            let asked = try await server.settledCount()
            #expect(asked >= 16)
            for renewal in 1...3 {
                try server.command("PEXPIRE", "job", "\(600_000 - renewal)")
                try await waitUntil("all have looked") {
                    try server.commands()["evalsha", default: 0] >= asked + 8 * renewal
                }
            }
            #expect(try await server.settledCount() == asked + 8 * 3)
            try server.command("DEL", "job")
            for task in tasks { try await task.value }
            // 16 locks: each is released, and each release is followed by at most one acquire of each process.
            #expect(try server.commands()["evalsha", default: 0] <= asked + 8 * 3 + 16 + 8 * 17)
            #expect(order.overlaps == 0 && order.tokens.count == 16 && order.tokens == order.tokens.sorted())
            for other in others { await other.shutdown() }
        }
    }

    @Test("Many names are waited for, and cancelled, without a command")
    func cancellation() async throws {
        try await withLocks { server, locks in
            for index in 0..<50 { try server.command("SET", "job:\(index)", "foreign", "PX", "600000") }
            let tasks = (0..<200).map { index in
                Task { try await locks.withLock("job:\(index % 50)", wait: .upTo(.seconds(600))) { _ in } }
            }
            try await server.waitUntilRegistered(50)
            try await locks.waitUntilParked(200)
            let before = try server.commandsBesidesProbes()
            for task in tasks { task.cancel() }
            for task in tasks { await #expect(throws: CancellationError.self) { try await task.value } }
            #expect(try server.commandsBesidesProbes() == before)
        }
    }

    @Test(
        "A server that refuses to tell is asked again and again, which the log says once; it is used when it allows it",
        arguments: ["-client|tracking", "-client|caching", "-subscribe", "resetchannels"])
    func refusal(_ missing: String) async throws {
        let handler = InMemoryLogHandler()
        let logger = Logger(label: "test", factory: { _ in handler })
        var options = RedisTestServer.Options()
        options.users = ["locks on >secret ~* &* +@all \(missing)"]
        try await RedisTestServer.with(options) { server in
            let url = server.url(user: "locks", password: "secret")
            try await RedisLocks.with(.node(url), configuration: .patient, logger: logger) { locks in
                try server.command("SET", "job", "foreign", "PX", "600000")
                async let waiting = locks.acquire("job", wait: .upTo(.seconds(600)))
                try await waitUntil("it has asked some times") {
                    try server.commands()["evalsha", default: 0] > 5
                }
                try await waitUntil("the log is written, by a task of its own") { Self.failures(in: handler) > 0 }
                try server.command("ACL", "SETUSER", "locks", "allchannels", "+@all")
                try await server.waitUntilRegistered()
                try await waitUntil("the log is written, by a task of its own") {
                    handler.entries.contains { $0.message == "Lock node sends notifications again" }
                }
                #expect(Self.failures(in: handler) == 1)
                try server.command("DEL", "job")
                try await waiting.release()
            }
        }
    }

    @Test(
        "A proxy that allows tracking and tells nothing is found out; whoever waits asks by time until it tells",
        arguments: [Duration.seconds(600), .milliseconds(300)])
    func mute(patience: Duration) async throws {
        let configuration = RedisLocks.Configuration.patient.with { $0.fixedTimers.notificationTimeout = .seconds(1) }
        let handler = InMemoryLogHandler()
        let logger = Logger(label: "test", factory: { _ in handler })
        try await RedisTestServer.with { server in
            try await FaultProxy.with(to: server.port) { proxy in
                proxy.muteUnasked()
                try await RedisLocks.with(.node(proxy.url), configuration: configuration, logger: logger) { locks in
                    try server.command("SET", "job", "foreign", "PX", "600000")
                    async let waiting = locks.acquire("job", eachTimeFor: patience)
                    try await waitUntil("it is found out") { Self.failures(in: handler) > 0 }
                    let asked = try server.commands()["evalsha", default: 0]
                    try await waitUntil("it asks by itself") {
                        try server.commands()["evalsha", default: 0] >= asked + 3
                    }
                    proxy.heal()
                    proxy.cut()
                    try await server.waitUntilRegistered()
                    try server.command("DEL", "job")
                    try await waiting.release()
                }
            }
        }
        #expect(Self.failures(in: handler) == 1)
    }

    @Test("Tasks of one process pass the lock on, with tokens that rise, and tell the server once for each row")
    func handOff() async throws {
        var configuration = RedisLocks.Configuration.patient
        configuration.handOff.maximumTime = .seconds(60)
        try await withLocks(configuration: configuration) { server, locks in
            let first = try await locks.acquire("job")
            let order = VisitLog()
            let tasks = (0..<64).map { _ in
                Task {
                    try await locks.withLock("job", wait: .upTo(.seconds(600))) { lease in
                        order.enter(lease.fencingToken)
                        order.leave()
                    }
                }
            }
            try await waitUntil("all stand in line") { locks.engine.waiterCount == 64 }
            let before = try server.commands()["evalsha", default: 0]
            try await first.release()
            for task in tasks { try await task.value }
            #expect(order.overlaps == 0 && order.tokens.count == 64 && order.tokens == order.tokens.sorted())
            #expect(Set(order.tokens).count == 64)
            // Two rows; a task that stands in line late may begin another one.
            #expect(try server.commands()["evalsha", default: 0] - before < 16)
        }
    }

    private static func failures(in handler: InMemoryLogHandler) -> Int {
        handler.entries.count { "\($0.message)".hasPrefix("Lock node sends no notifications") }
    }

    @Test("A server that stops telling while it is believed is not believed any more")
    func revoked() async throws {
        var options = RedisTestServer.Options()
        options.users = ["locks on >secret ~* &* +@all"]
        try await RedisTestServer.with(options) { server in
            let url = server.url(user: "locks", password: "secret")
            try await RedisLocks.with(.node(url), configuration: .patient) { locks in
                try await whileWaiting(server, locks) {
                    try server.command("ACL", "SETUSER", "locks", "-client|caching")
                    // The look that this causes is not registered any more.
                    try server.command("PEXPIRE", "job", "599000")
                    let asked = try server.commands()["evalsha", default: 0]
                    try await waitUntil("it asks by itself") {
                        try server.commands()["evalsha", default: 0] >= asked + 3
                    }
                }
                #expect(try server.command("EXISTS", "job") == "0")
            }
        }
    }

    @Test("A connection that breaks and is made again is no failure to tell of")
    func quietReconnect() async throws {
        let handler = InMemoryLogHandler()
        let logger = Logger(label: "test", factory: { _ in handler })
        try await RedisTestServer.with { server in
            try await RedisLocks.with(.node(server.url), configuration: .patient, logger: logger) { locks in
                try await whileWaiting(server, locks) { try await server.reconnect("pubsub", awaiting: "job") }
            }
        }
        #expect(Self.failures(in: handler) == 0)
    }

    @Test("Whichever connection breaks, the name is registered again", arguments: ["pubsub", "normal"])
    func reconnect(_ type: String) async throws {
        try await withLocks { server, locks in
            var asked = 0
            try await whileWaiting(server, locks) {
                try await server.reconnect(type, awaiting: "job")
                asked = try server.commands()["evalsha", default: 0]
            }
            // An acquire and a release. The renewal in `reconnect` may still cause one look.
            #expect(try server.commands()["evalsha", default: 0] - asked <= 3)
        }
    }

    @Test("A table of registered names that overflows wakes early, and loses nobody")
    func overflow() async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["tracking-table-max-keys 4"]
        let handler = InMemoryLogHandler()
        let logger = Logger(label: "test", factory: { _ in handler })
        try await withLocks(options, logger: logger) { server, locks in
            for index in 0..<20 { try server.command("SET", "job:\(index)", "foreign", "PX", "600000") }
            let tasks = (0..<20).map { index in
                Task { try await locks.acquire("job:\(index)", wait: .upTo(.seconds(600))).release() }
            }
            try await waitUntil("all have asked") { try server.commands()["evalsha", default: 0] >= 40 }
            try await waitUntil("looks that find nothing new become rare") {
                let before = try server.commands()["evalsha", default: 0]
                try await Task.sleep(for: .seconds(1))  // sleep: what happens meanwhile is the subject
                return try server.commands()["evalsha", default: 0] - before <= 60
            }
            try await waitUntil("the log names the setting") {
                handler.entries.contains { "\($0.message)".contains("tracking-table-max-keys") }
            }
            for index in 0..<20 { try server.command("DEL", "job:\(index)") }
            for task in tasks { try await task.value }
            #expect(try server.command("EXISTS", "job:0") == "0")
        }
    }

    @Test("A quorum tells when a majority may be free")
    func quorum() async throws {
        try await withNodes(.init(count: 3)) { quorum, locks in
            for server in quorum.servers { try server.command("SET", "job", "foreign", "PX", "600000") }
            async let waiting = locks.acquire("job", wait: .upTo(.seconds(600)))
            try await waitUntil("all nodes track") { try await locks.engine.trackingNodeCount(for: "job") == 3 }
            // The waiter does not register at a third node if two are enough.
            try await waitUntil("a majority tells") { try quorum.servers.count { try $0.registeredCount() > 0 } >= 2 }
            let told = try quorum.servers.filter { try $0.registeredCount() > 0 }
            try told[0].command("DEL", "job")
            let before = try told[1].commands()["evalsha", default: 0]
            try await Task.sleep(for: .milliseconds(500))  // sleep: what happens meanwhile is the subject
            // One more look where the third did not tell yet when it was asked: with it, the name might be free without a word.
            #expect(try told[1].commands()["evalsha", default: 0] <= before + 1)
            try told[1].command("DEL", "job")
            let lease = try await waiting
            #expect(lease.isValid)
            try await lease.release()
        }
    }

    @Test(
        "Where the server tells already, waiting costs an acquire and a claim or a look, and the release a tracked acquire",
        arguments: [true, false])
    func look(usesClaims: Bool) async throws {
        try await withLocks(configuration: .patient.with { $0.usesClaims = usesClaims }) { server, locks in
            try await whileWaiting(server, locks) {
                try server.command("SET", "other", "foreign", "PX", "600000")
                let before = try server.commands()
                async let waiting = locks.acquire("other", wait: .upTo(.seconds(600)))
                try await server.waitUntilRegistered(2)
                try server.command("DEL", "other")
                let lease = try await waiting
                let after = try server.commands()
                for (command, count) in ["evalsha": usesClaims ? 3 : 2, "client|caching": 2] {
                    #expect(after[command, default: 0] - before[command, default: 0] == count, "\(command)")
                }
                try await lease.release()
            }
        }
    }

    @Test("Of what a request reads, the name alone is registered: a new fencing token wakes nobody")
    func nameAlone() async throws {
        try await withLocks { server, locks in
            try await whileWaiting(server, locks) {
                let registered = try server.registeredCount()
                #expect(registered == 1)
            }
        }
    }

    @Test("A lock that is free costs an acquire and a release, whether others are waited for or not")
    func freeLocks() async throws {
        try await withLocks { server, locks in
            try server.beginSequence()
            try await whileWaiting(server, locks) {
                let before = try server.commands()
                for _ in 0..<20 { try await locks.withLock("free") { _ in } }
                let after = try server.commands()
                #expect(after["xadd", default: 0] - before["xadd", default: 0] == 20)
                #expect(after["evalsha", default: 0] - before["evalsha", default: 0] == 40)
                #expect(after["client|caching"] == before["client|caching"])
            }
        }
    }
}

extension RedisTestServer {
    /// A client probes a quiet subscription every ten seconds by subscribing again.
    fileprivate func commandsBesidesProbes() throws -> [String: Int] { try commands().filter { $0.key != "subscribe" } }
}

/// Runs `body` while a task of `locks` waits for a name of somebody else's; then the name is free.
private func whileWaiting(
    _ server: RedisTestServer, _ locks: RedisLocks, _ body: () async throws -> Void
) async throws {
    try server.command("SET", "job", "foreign", "PX", "600000")
    async let waiting = locks.acquire("job", wait: .upTo(.seconds(600)))
    try await server.waitUntilRegistered()
    try await body()
    try server.command("DEL", "job")
    try await waiting.release()
}
