import CoreMetrics
import InMemoryLogging
import InMemoryTracing
import Instrumentation
import Logging
import MetricsTestKit
import RedisLocksTesting
import ServiceLifecycle
import TestSupport
import Testing

@testable import RedisLocks

/// The metrics and tracing systems are global to the process, and only this suite sets them up.
@Suite("Metrics, traces and logs", .serialized, .timeLimit(.minutes(5)))
struct ObservabilityTests {
    private static let metrics: TestMetrics = {
        let metrics = TestMetrics()
        MetricsSystem.bootstrap(metrics)
        return metrics
    }()
    private static let tracer: InMemoryTracer = {
        let tracer = InMemoryTracer()
        InstrumentationSystem.bootstrap(tracer)
        return tracer
    }()

    /// Runs in its own process, because a process can set up metrics only once.
    @Test("Failures are counted even if metrics are set up after the client was created")
    func lateMetrics() async {
        await #expect(processExitsWith: .success) {
            let locks = try RedisLocks(.node("redis://127.0.0.1:1"))
            let metrics = TestMetrics()
            MetricsSystem.bootstrap(metrics)
            await #expect(throws: LockError.self) { try await locks.acquireIfAvailable("late") }
            #expect(ObservabilityTests.count(metrics, "redis_locks_failed_total", [("code", "quorumUnreachable")]) == 1)
            await locks.shutdown()
        }
    }

    /// Runs in its own process, because the releases of other suites would count, too.
    @Test("A release is counted once, with the time of its hold")
    func releases() async {
        await #expect(processExitsWith: .success) {
            let metrics = TestMetrics()
            MetricsSystem.bootstrap(metrics)
            try await withLocks { _, locks in
                let lease = try await locks.acquire("released")
                #expect(ObservabilityTests.count(metrics, "redis_locks_released_total") == 0)
                try await lease.release()
                try await locks.withLock("released") { _ in }
            }
            #expect(ObservabilityTests.count(metrics, "redis_locks_released_total") == 2)
            #expect(try metrics.expectTimer("redis_locks_hold_seconds").values.count == 2)
        }
    }

    /// Runs in its own process, because all test beds have the same addresses.
    @Test("Reclaims are counted, and a pause or a quarantine is counted down to zero")
    func pauses() async {
        await #expect(processExitsWith: .success) {
            let metrics = TestMetrics()
            MetricsSystem.bootstrap(metrics)
            var configuration = RedisLocks.Configuration()
            configuration.maximumTTL = configuration.ttl
            for nodes in [1, 3] {
                try await LockTestBed.with(nodes: nodes, configuration: configuration) { bed in
                    let lease = try await bed.locks.acquire("kept")
                    bed.nodes[nodes - 1].forgetEverything()
                    await bed.advance(by: .seconds(20))
                    try await lease.release()
                }
                let dimensions = [("node", "memory://\(nodes - 1)"), ("master", "")]
                let values = { (try? metrics.expectGauge("redis_locks_pause_seconds", dimensions).values) ?? [] }
                try await waitUntil("the background task has recorded the end") { values().last == 0 }
                #expect(values().map { Int($0) } == (0...12).reversed() + [0])
                #expect(ObservabilityTests.count(metrics, "redis_locks_reclaimed_total") == 1)
            }
        }
    }

    @Test("Acquires, waits, losses and node outcomes are counted")
    func metrics() async throws {
        let metrics = Self.metrics
        // Other suites share the process and its counters, so the test can only check for a minimum increase.
        let acquired = Self.count(metrics, "redis_locks_acquired_total")
        try await withLocks(configuration: .renewing) { server, locks in
            try await locks.withLock("observed") { _ in }
            _ = try server.command("SET", "foreign", "owner", "PX", "600000")
            #expect(try await locks.acquireIfAvailable("foreign") == nil)
            for outcome in ["won", "held"] {
                let dimensions = [("node", "redis://127.0.0.1:\(server.port)/0"), ("outcome", outcome)]
                try await waitUntil("the outcome \(outcome) is counted for this node") {
                    Self.count(metrics, "redis_locks_node_outcomes_total", dimensions) >= 1
                }
            }
            let lease = try await locks.acquire("observed")
            #expect(try await locks.acquireIfAvailable("observed") == nil)
            _ = try server.command("DEL", "observed")
            #expect(await lease.lost() == .taken)
        }
        #expect(Self.count(metrics, "redis_locks_acquired_total") >= acquired + 2)
        #expect(Self.count(metrics, "redis_locks_failed_total", [("code", "waitTimedOut")]) >= 1)
        #expect(try !metrics.expectTimer("redis_locks_acquire_seconds").values.isEmpty)
        let handOffs = Self.count(metrics, "redis_locks_hand_offs_total")
        var configuration = RedisLocks.Configuration.patient
        configuration.handOff.maximumTime = .seconds(60)
        try await withLocks(configuration: configuration) { _, locks in
            // Repeats until a hand-off happens, because a task may be so late that no other is still waiting.
            try await waitUntil("a lease was handed off") {
                let first = try await locks.acquire("observed")
                async let second: Void = locks.acquire("observed").release()
                async let third: Void = locks.acquire("observed").release()
                try await waitUntil("two tasks wait") { locks.engine.waiterCount == 2 }
                try await first.release()
                _ = try await (second, third)
                return Self.count(metrics, "redis_locks_hand_offs_total") > handOffs
            }
        }
        try await waitUntil("the background task has counted the loss") {
            Self.count(metrics, "redis_locks_lost_total", [("reason", "taken")]) >= 1
        }
    }

    @Test("An acquire creates a span with the name and the token, and a failed acquire marks its span as an error")
    func spans() async throws {
        let tracer = Self.tracer
        try await withLocks { server, locks in
            let token = try await locks.withLock("traced") { $0.fencingToken }
            _ = try server.command("SET", "traced", "foreign", "PX", "60000")
            _ = try await locks.acquireIfAvailable("traced")
            let spans = tracer.finishedSpans.filter {
                $0.attributes["redis_locks.names"]?.toSpanAttribute() == "traced"
            }
            #expect(spans.count == 2)
            #expect(spans.first?.operationName == "redis-locks acquire")
            #expect(spans.first?.attributes["redis_locks.fencing_token"]?.toSpanAttribute() == .int64(token))
            #expect(spans.last?.status?.code == .error)
        }
    }

    @Test("The log reports lost leases, failed renewals and connections, with constant messages and without secrets")
    func logsInRealTime() async throws {
        let handler = InMemoryLogHandler()
        var logger = Logger(label: "test", factory: { _ in handler })
        logger.logLevel = .trace
        var options = RedisTestServer.Options()
        options.password = "open-sesame"
        try await RedisTestServer.with(options) { server in
            try await RedisLocks.with(
                .node(server.url(password: "open-sesame")), configuration: .short(.seconds(3)), logger: logger
            ) { locks in
                let lease = try await locks.acquire("logged")
                let owner = try server.command("GET", "logged")
                try server.pause()
                #expect(await lease.lost() == .expired)
                try server.resume()
                try await waitUntil("the background task has written the log") {
                    handler.entries.contains { $0.message == "Lease lost" }
                }
                let messages = Set(handler.entries.map { "\($0.message)" })
                #expect(messages.isSuperset(of: ["Lock node connected", "Lock acquired", "Lease lost"]))
                #expect(messages.contains { $0.hasPrefix("Lease renewal failed") })
                let everything = handler.entries.map { "\($0.message) \($0.metadata)" }.joined()
                #expect(!everything.contains("open-sesame"))
                #expect(!everything.contains(owner))
            }
        }
    }

    @Test("Successful renewals are logged at trace level, and pipelined releases at debug level")
    func successes() async throws {
        let handler = InMemoryLogHandler()
        var logger = Logger(label: "test", factory: { _ in handler })
        logger.logLevel = .trace
        try await RedisTestServer.with { server in
            try await RedisLocks.with(.node(server.url), configuration: .renewing, logger: logger) { locks in
                try await locks.withLock("quick", release: .pipelined) { _ in }
                let lease = try await locks.acquire("kept")
                for message in ["Lock released", "Lease renewed"] {
                    try await waitUntil("the background task has logged the message") {
                        handler.entries.contains { $0.message.description == message }
                    }
                }
                try await lease.release()
            }
        }
        let levels = Dictionary(handler.entries.map { ("\($0.message)", $0.level) }) { first, _ in first }
        #expect(levels["Lock released"] == .debug)
        #expect(levels["Lease renewed"] == .trace)
    }

    @Test("A demoted server and a failing renewal are each logged once, however often the client retries")
    func refusals() async throws {
        let handler = InMemoryLogHandler()
        let logger = Logger(label: "test", factory: { _ in handler })
        try await withLocks(configuration: .renewing, logger: logger) { server, locks in
            let lease = try await locks.acquire("x")
            // Nothing listens on that port, so the replica keeps its data.
            _ = try server.command("REPLICAOF", "127.0.0.1", "1")
            #expect(await lease.lost() != nil)
            try await waitUntil("the background task has written the log") {
                handler.entries.contains { $0.message == "Lease lost" }
            }
        }
        let told = handler.entries.map { "\($0.message)" }
        #expect(told.count { $0 == "Lock node refused" } == 1, "\(told)")
        #expect(told.count { $0.hasPrefix("Lease renewal failed") } == 1, "\(told)")
    }

    @Test(
        "Without the restart guard, the log warns once about a server that has no append-only file"
    )
    func caveat() async throws {
        for (keepsLog, isGuarded) in [(false, false), (true, false), (false, true)] {
            let handler = InMemoryLogHandler()
            let logger = Logger(label: "test", factory: { _ in handler })
            try await RedisTestServer.with { server in
                _ = try server.command("CONFIG", "SET", "appendonly", keepsLog ? "yes" : "no")
                try await RedisLocks.with(
                    .node(server.url), configuration: isGuarded ? .patient : .withoutPause, logger: logger
                ) { locks in
                    for _ in 0..<2 {
                        try await locks.withLock("x", ttl: .seconds(60)) { _ in }
                        _ = try server.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
                    }
                    try await locks.connect()
                    try await waitUntil("the background task has written the log") {
                        handler.entries.count { $0.message == "Lock node connected" } >= 2
                    }
                }
            }
            #expect(
                handler.entries.count { $0.message == "Lock node with a caveat" } == (keepsLog || isGuarded ? 0 : 1))
        }
    }

    @Test("A server that refuses key tracking is counted as one watch failure, however often the client retries")
    func watchFailures() async throws {
        let metrics = Self.metrics
        var options = RedisTestServer.Options()
        options.users = ["locks on >secret ~* &* +@all -client|tracking"]
        try await RedisTestServer.with(options) { server in
            let failures = {
                Self.count(
                    metrics, "redis_locks_watch_failures_total", [("node", "redis://***@127.0.0.1:\(server.port)/0")])
            }
            let url = server.url(user: "locks", password: "secret")
            try await RedisLocks.with(.node(url), configuration: .patient) { locks in
                try server.command("SET", "job", "foreign", "PX", "600000")
                async let waiting = locks.acquire("job", wait: .upTo(.seconds(600)))
                try await waitUntil("the background task has counted the failure") { failures() == 1 }
                try server.command("ACL", "SETUSER", "locks", "+@all")
                try await server.waitUntilRegistered()
                try server.command("DEL", "job")
                try await waiting.release()
            }
            #expect(failures() == 1)
        }
    }

    @Test("As a service, the client connects, grants locks, and shuts down with its service group")
    func service() async throws {
        try await RedisTestServer.with { server in
            let locks = try RedisLocks(.node(server.url), configuration: .patient)
            let group = ServiceGroup(
                services: [locks], logger: Logger(label: "test", factory: { _ in InMemoryLogHandler() }))
            async let running: Void = group.run()
            let token = try await locks.withLock("served") { $0.fencingToken }
            #expect(token > 0)
            await group.triggerGracefulShutdown()
            try await running
            let error = await #expect(throws: LockError.self) { _ = try await locks.acquire("late") }
            #expect(error?.code == .closed)
        }
    }

    @Test("The failover guard's metrics show the master's term, replicas and pause, and count unconfirmed grants")
    func failoverGuard() async throws {
        let metrics = Self.metrics
        try await RedisTestGroup.with(.init(hasRelays: true)) { group in
            let dimensions = [("node", "\(group.url)/0"), ("master", group.master.address)]
            func gauge(_ name: String) -> Double? {
                (try? metrics.expectGauge("redis_locks_\(name)", dimensions))?.lastValue
            }
            try await RedisLocks.with(.node(group.url), configuration: .guarded()) { locks in
                try await locks.connect()
                try await waitUntil("the gauge shows the pause") { gauge("pause_seconds") ?? 0 > 0 }
                #expect(try gauge("term") == Int(group.master.term().prefix(8), radix: 16).map(Double.init))
                #expect(gauge("replicas") == 2 && Self.count(metrics, "redis_locks_terms_total", dimensions) == 1)
                try await locks.initialize()
                try await waitUntil("the pause is over") { gauge("pause_seconds") == 0 }
            }
            // The term is recorded by now, so only the grant needs the replicas, and it may give up on them soon.
            let hasty = RedisLocks.Configuration.guarded().with { $0.fixedTimers.longestReplicaWait = .seconds(1) }
            try await RedisLocks.with(.node(group.url), configuration: hasty) { locks in
                try await locks.connect()
                try group.cut(.silent)
                #expect(try await locks.attempt("job").attempt == .unconfirmed)
                try await waitUntil("the unconfirmed grant is counted") {
                    Self.count(metrics, "redis_locks_unconfirmed_total", dimensions) > 0
                }
            }
        }
    }

    @Test("`run()` throws `misconfigured` if the client cannot log in")
    func brokenService() async throws {
        var options = RedisTestServer.Options()
        options.password = "open-sesame"
        try await RedisTestServer.with(options) { server in
            let locks = try RedisLocks(.node("redis://127.0.0.1:\(server.port)"), configuration: .patient)
            let error = try await #require(throws: LockError.self) { try await locks.run() }
            #expect(error.code == .misconfigured)
        }
    }

    @Test("Without a logger, the client logs only warnings and errors, and a service logs as swift-log does by default")
    func defaultLogger() throws {
        let observer = try RedisLocks(.node("redis://127.0.0.1:1")).client.observer
        #expect(observer.logger.logLevel == .warning && !(observer.logger.handler is SwiftLogNoOpLogHandler))
        #expect(observer.serviceLogger.logLevel == Logger(label: "any").logLevel)
    }

    @Test("A closed connection is no warning, but a server that cannot be reached again is one")
    func closedConnection() async throws {
        let log = InMemoryLogHandler()
        try await RedisTestServer.with { server in
            let logger = Logger(label: "test") { _ in log }
            try await RedisLocks.with(.node(server.url), configuration: .patient, logger: logger) { locks in
                try await locks.connect()
                try server.command("CLIENT", "KILL", "TYPE", "normal")
                try await waitUntil("the close is logged") {
                    log.entries.contains { $0.message == "Lock node disconnected" }
                }
                try await locks.withLock("a") { _ in }
                #expect(log.entries.allSatisfy { $0.level < .warning }, "\(log.entries)")
                try server.kill()
                for _ in 0..<2 { _ = try? await locks.acquire("a", wait: .milliseconds(500)) }
            }
        }
        #expect(log.entries.count { $0.level == .warning && $0.message == "Lock node cannot be reached" } == 1)
    }

    @Test("Every lost lease is counted, even if more are lost at once than the log can take")
    func burst() async throws {
        let metrics = Self.metrics
        let count = { Self.count(metrics, "redis_locks_lost_total", [("reason", "clockStepped")]) }
        let before = count()
        let observer = LockObserver(logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }))
        for _ in 0..<20_000 { observer.post(.leaseLost(names: ["x"], reason: .clockStepped)) }
        observer.finish()
        try await waitUntil("all losses are counted") { count() >= before + 20_000 }
        #expect(count() >= before + 20_000, "every loss must be counted; other tests may add more")
    }

    private static func count(_ metrics: TestMetrics, _ label: String, _ dimensions: [(String, String)] = []) -> Int64 {
        (try? metrics.expectCounter(label, dimensions).totalValue) ?? 0
    }
}
