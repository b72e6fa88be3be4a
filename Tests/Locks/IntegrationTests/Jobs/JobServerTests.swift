import InMemoryLogging
import Logging
import Metrics
import MetricsTestKit
import ServiceLifecycle
import TestSupport
import Testing

@testable import RedisLocks

@Suite("Jobs and leaders on a real server", .timeLimit(.minutes(5)))
struct JobServerTests {
    private let log = InMemoryLogHandler()
    private var logger: Logger { Logger(label: "test") { _ in log } }

    @Test("The gauge of a recent failure falls although its client has shut down")
    func gaugeAfterShutdown() async throws {
        try await withLocks { _, locks in
            try await locks.connect()
            let metrics = TestMetrics()
            let gauge = withMetricsFactory(metrics) {
                RecentFailureGauge(job: "job", of: locks.client, memory: .milliseconds(200))
            }
            gauge.update(isFailing: true, hasSeenLoss: true)
            #expect(metrics.recorders.first?.lastValue == 1)
            await locks.shutdown()
            gauge.serviceEnded()
            try await waitUntil("the gauge has fallen") { metrics.recorders.first?.lastValue == 0 }
        }
    }

    @Test("The manual's user repeats a run once, and the records keep their formats")
    func repetition() async throws {
        try await RedisTestServer.with { server in
            try await ShopUser.with([server.url], on: [server]) { urls in
                try await RedisLocks.with(.node(urls[0]), configuration: .under("shop:")) { locks in
                    let runs = VisitLog()
                    let job = try locks.jobService("job", schedule: .every(.seconds(60))) { lease, _ in
                        runs.enter(lease.fencingToken)
                    }
                    for _ in 0..<2 { try await job.repeatRun(occurrence: 60_000, force: true) }
                    let status = try await locks.status(of: "job")
                    #expect(status.lastRun?.occurrence == 60_000 && status.lastAttempt?.result == .succeeded)
                    let accounts = runs.tokens.map { "60000 succeeded 120000 \($0) every 60000 ms" }
                    #expect(try [server.command("GET", "shop:redis-locks:{shop:job}:account:fence")] == accounts)
                }
            }
        }
    }

    @Test("The manual's user reads a stored account, reports its gap, and keeps the new one for two periods")
    func account() async throws {
        try await RedisTestServer.with { server in
            try await ShopUser.with([server.url], on: [server]) { urls in
                var configuration = RedisLocks.Configuration.patient
                configuration.keyPrefix = "shop:"
                let key = "shop:redis-locks:{shop:job}:account:fence"
                let period: Int64 = 366 * 86_400_000
                try server.command("SET", key, "\(50 * period) succeeded \(51 * period) 7 every \(period) ms")
                try await RedisLocks.with(.node(urls[0]), configuration: configuration, logger: logger) { locks in
                    let (runs, ran) = AsyncStream<(Int64, Int64)>.makeStream()
                    async let _ = locks.jobService(
                        "job", schedule: .every(.milliseconds(period)), startingDeadline: .milliseconds(period)
                    ) { ran.yield((Int64($1.timeIntervalSince1970) * 1000, $0.fencingToken)) }.run()
                    let (occurrence, token) = try #require(await runs.first { _ in true })
                    let expected = "\(occurrence) succeeded \(occurrence + period) \(token) every \(period) ms"
                    try await waitUntil("the account is written") { try server.command("GET", key) == expected }
                    #expect(try Int64(server.command("PTTL", key)) ?? 0 > 2 * period - 600_000)
                    let counts = log.entries.filter { $0.level == .error }.map { $0.metadata["count"] }
                    #expect(counts == ["\(occurrence / period - 51)"])
                }
            }
        }
    }

    @Test("If the password is missing, each service ends with the client's own error", arguments: [false, true])
    func missingPassword(isLeader: Bool) async throws {
        try await RedisTestServer.with { server in
            try server.command("CONFIG", "SET", "requirepass", "secret")
            let locks = try RedisLocks(.node(server.url), configuration: .patient)
            let service: any Service =
                isLeader
                ? try locks.leaderService("a") { _ in }
                : try locks.jobService("a", schedule: .every(.seconds(86_400)), startingDeadline: .seconds(1)) { _, _ in
                }
            let own = await #expect(throws: LockError.self) { try await locks.run() }
            let passed = await #expect(throws: LockError.self) { try await service.run() }
            #expect(own?.code == .misconfigured && passed?.message == own?.message)
        }
    }
}
