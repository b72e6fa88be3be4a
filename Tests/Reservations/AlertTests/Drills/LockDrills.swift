import InMemoryLogging
import Logging
import Metrics
import RedisLocks
import RedisLocksTesting
import SuiteSupport
import Synchronization
import TestSupport
import Testing

/// `RemedyTests` of the command runs the `redislock` lines that these alerts advise.
@Suite("Drills for the alerts on locks", .timeLimit(.minutes(10)))
struct LockDrills {
    @Test("A lost lease is named in the log, and a longer ttl or hold prevents the next", arguments: [true, false])
    func leaseLost(isStall: Bool) async throws {
        try await VirtualFleet.drill { fleet in
            func report(in app: VirtualFleet.App, ttl: Int, maximumHold: Int) async throws {
                try await fleet.call(in: app) {
                    let lock = app.locks.lock("report", ttl: .seconds(ttl), maximumHold: .seconds(maximumHold))
                    try await lock.withLock { _ in
                        if isStall { fleet.bed.nodes[0].inject(.hang) }
                        defer { fleet.bed.nodes[0].heal() }
                        try await fleet.work(for: 12)
                        fleet.bed.nodes[0].heal()
                        try await fleet.work(for: 60)
                    }
                }
            }
            var app = try fleet.startTwo()[0]
            // The second loss comes after a restart, so the counter has the same value as before.
            for losses in 1...2 {
                await fleet.run(minutes: 1)
                await #expect(throws: LockError.self) { try await report(in: app, ttl: 10, maximumHold: 60) }
                try await waitUntil("the loss is logged") {
                    fleet.log.entries(with: "Lease lost", "report", isStall ? "not be renewed" : "maximum hold").count
                        == losses
                }
                await fleet.run(minutes: 1)
                fleet.prometheus.expectFiring("RedisLocksLeaseLost")
                await fleet.run(minutes: 11)
                fleet.prometheus.expectQuiet()
                try await fleet.stop("a")
                app = try fleet.start("a")
            }
            try await report(in: app, ttl: isStall ? 30 : 10, maximumHold: 120)
            await fleet.run(minutes: 2)
        }
    }

    @Test(
        "If no lock can be taken, the alert fires even while processes are replaced",
        arguments: [
            Fault.unreachable, .refuse("OOM command not allowed"), .refuse("NOPERM this user has no permissions"),
        ])
    func unavailable(fault: Fault) async throws {
        try await VirtualFleet.drill(allowing: ["RedisLocksNodeFailing"]) { fleet in
            try fleet.startTwo { [fleet.locking(in: $0)] }
            await fleet.run(minutes: 2)
            fleet.bed.nodes[0].inject(fault, into: [.acquire])
            // No process lives long enough to raise the alert alone.
            var instances = ["a", "b"]
            for round in 1...4 {
                await fleet.run(minutes: 3)
                for instance in instances { try await fleet.stop(instance) }
                instances = ["a\(round)", "b\(round)"]
                for instance in instances { try fleet.start(instance) { [fleet.locking(in: $0)] } }
            }
            fleet.prometheus.expectFiring("RedisLocksUnavailable")
            fleet.bed.nodes[0].heal()
            await fleet.run(minutes: 6)
        }
    }

    @Test("A single server that renews a leader's lease, but refuses every grant, raises the alert")
    func renewsOnly() async throws {
        try await VirtualFleet.drill(allowing: ["RedisLocksUnavailable"]) { fleet in
            try fleet.start("a") { app in
                let leader = try app.locks.leaderService("indexer") { _ in try await fleet.work(for: 86_400) }
                return [leader, fleet.locking(in: app)]
            }
            await fleet.run(minutes: 2)
            fleet.bed.nodes[0].inject(.refuse("OOM command not allowed"), into: [.acquire])
            await fleet.run(minutes: 13)
            fleet.prometheus.expectFiring("RedisLocksNodeFailing")
            fleet.bed.nodes[0].heal()
            await fleet.run(minutes: 6)
        }
    }

    @Test("The status shows a node that is down")
    func nodeDown() async throws {
        try await VirtualFleet.drill(nodes: 3) { fleet in
            try fleet.startTwo { [fleet.locking(in: $0)] }
            await fleet.run(minutes: 2)
            fleet.bed.nodes[2].inject(.unreachable)
            await fleet.run(minutes: 13)
            fleet.prometheus.expectFiring("RedisLocksNodeFailing")
            let status = try await fleet.bed.advanceUntilDone { try await fleet.bed.locks.status(of: "seat") }
            #expect(status.nodes.map { if case .unknown = $0.state { true } else { false } } == [false, false, true])
            fleet.bed.nodes[2].heal()
            await fleet.run(minutes: 6)
        }
    }

    /// This uses real servers, and stretches each round of calls to the time between two scrapes.
    @Test(
        "A node's counts of errors show why it refuses locks, although its status is normal",
        arguments: [
            (0, "CONFIG SET maxmemory 1", "OOM", "CONFIG SET maxmemory 0"),
            (1, "CONFIG SET min-replicas-to-write 1", "NOREPLICAS", "CONFIG SET min-replicas-to-write 0"),
            (2, "ACL SETUSER default -@scripting", "NOPERM", "ACL SETUSER default +@all"),
        ])
    func nodeRefusing(index: Int, fault: String, error: String, repair: String) async throws {
        try await Prometheus.drill { prometheus in
            let servers = try (0..<3).map { _ in try RedisTestServer() }
            defer { for server in servers { server.cleanUp() } }
            let configuration = RedisLocks.Configuration.patient.with { $0.restartGuard = .unsafeOff }
            let fleet = try ["a", "b"].map(prometheus.watch).map { metrics in
                (
                    metrics,
                    try withMetricsFactory(metrics) {
                        try RedisLocks(.redlock(servers.map(\.url)), configuration: configuration)
                    }
                )
            }
            func round() async throws {
                for (metrics, locks) in fleet {
                    try await withMetricsFactory(metrics) {
                        for _ in 0..<20 { try await locks.withLock("seat") { _ in } }
                    }
                }
            }
            func send(_ command: String) throws {
                let words = command.split(separator: " ").map(String.init)
                try servers[index].command(words[0], words[1], words[2], words[3])
            }
            func errorCount() throws -> Int {
                let counts = try servers[index].command("INFO", "errorstats").matches(of: /errorstat_(\w+):count=(\d+)/)
                return counts.first { $0.1 == error }.flatMap { Int($0.2) } ?? 0
            }
            try await prometheus.scrape(forMinutes: 2, round)
            try send(fault)
            try await prometheus.scrape(forMinutes: 13, round)
            prometheus.expectFiring("RedisLocksNodeFailing")
            try await waitUntil("the last release has reached all nodes") {
                try await fleet[0].1.status(of: "seat").nodes.map(\.state) == [.free, .free, .free]
            }
            let before = try errorCount()
            try await round()
            #expect(try errorCount() > before)
            try send(repair)
            try await prometheus.scrape(forMinutes: 6, round)
            for (_, locks) in fleet { await locks.shutdown() }
        }
    }

    @Test("Late renewals end with more CPU time, and not with a longer ttl")
    func renewalsLate() async throws {
        try await VirtualFleet.drill { fleet in
            for ttl in [10, 20] {
                let apps = try fleet.startTwo { app in
                    [
                        try app.locks.leaderService("indexer", ttl: .seconds(ttl)) { _ in
                            try await fleet.work(for: 86_400)
                        }
                    ]
                }
                func renewals() -> Int {
                    apps.flatMap(\.metrics.timers).filter { $0.label.contains("renewal_lag") }.flatMap(\.values).count
                }
                await fleet.bed.advance(by: .seconds(40))
                try await fleet.prometheus.scrape(forMinutes: 9) {
                    let before = renewals()
                    for _ in 0..<6 {
                        await fleet.bed.standStill(for: .milliseconds(4_900))
                        await fleet.bed.advance(by: .milliseconds(100))
                    }
                    try await waitUntil("a renewal is counted") { renewals() > before }
                }
                fleet.prometheus.expectFiring("RedisLocksRenewalsLate")
                await fleet.run(minutes: 6)
                for instance in ["a", "b"] { try await fleet.stop(instance, isGraceful: false) }
            }
        }
    }

    @Test("The log has the error of a leader that keeps failing")
    func serviceFailing() async throws {
        try await VirtualFleet.drill { fleet in
            let isBroken = Atomic(true)
            try fleet.startTwo { app in
                let leader = try app.locks.leaderService("indexer") { _ in
                    if isBroken.load(ordering: .relaxed) { throw VirtualFleet.Trouble() }
                    try await fleet.work(for: 86_400)
                }
                return [leader]
            }
            await fleet.run(minutes: 12)
            fleet.prometheus.expectFiring("RedisLocksServiceFailing")
            #expect(!fleet.log.entries(with: "indexer", "Trouble").isEmpty)
            isBroken.store(false, ordering: .relaxed)
            await fleet.run(minutes: 6)
        }
    }
}
