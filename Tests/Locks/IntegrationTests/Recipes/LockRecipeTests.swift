import Logging
import Metrics
import MetricsTestKit
import RedisLocks
import RedisLocksTesting
import ServiceLifecycle
import TestSupport
import Testing

@Suite("The recipes for locks, each with its awkward case", .timeLimit(.minutes(5)))
struct LockRecipeTests {
    private let world = RecipeWorld()

    private func process(_ locks: RedisLocks) -> LockRecipes { LockRecipes(locks: locks, world: world) }

    /// Runs `body` with three processes on a real server, for recipes whose tasks a virtual clock would not wait for.
    private func withFleet(_ body: ([RedisLocks]) async throws -> Void) async throws {
        try await RedisTestServer.with { server in
            let configuration = RedisLocks.Configuration.patient.with { $0.shutdownGrace = .seconds(50) }
            let fleet = try (0..<3).map { _ in try RedisLocks(.node(server.url), configuration: configuration) }
            try await body(fleet)
            for locks in fleet { await locks.shutdown() }
        }
    }

    /// Starts worker 1 while worker 0 is at `step`.
    private func overlap(at step: String, _ bed: LockTestBed, _ work: @escaping @Sendable (Int) async throws -> Void)
        async throws
    {
        world.hold(step)
        let first = Task(executorPreference: bed.executor) { try await work(0) }
        await world.waitUntilBegun(step)
        let second = Task(executorPreference: bed.executor) { try await work(1) }
        await bed.settle()
        world.resume(step)
        try await bed.advanceUntilDone { _ = try await (first.value, second.value) }
    }

    @Test("Each copy of a recipe has the same code as its page")
    func copies() throws {
        #expect(try RecipeCopies.expectCurrent(in: "LockRecipes.swift") == 8)
    }

    @Test("A webhook whose handler has thrown is handled once, by one of two retries")
    func webhook() async throws {
        try await LockTestBed.with { bed in
            let fleet = [process(bed.locks), process(try bed.makeClient())]
            world.failOnce("process evt-1")
            try await bed.advanceUntilDone {
                _ = await #expect(throws: RecipeWorld.Trouble.self) { try await fleet[0].handleWebhook("evt-1") }
            }
            try await overlap(at: "mark evt-1", bed) { try await fleet[$0].handleWebhook("evt-1") }
            #expect(world.count("process") == 1)
        }
    }

    @Test("A worker that is cancelled at a graceful shutdown lets the group's job finish")
    func cancelledWorker() async throws {
        try await withFleet { fleet async throws in
            let job = try fleet[0].jobService("job", schedule: .every(.seconds(3600))) { _, _ in
                try await world.perform("job")
            }
            for step in ["job", "import"] { world.hold(step) }
            let group = ServiceGroup(services: [fleet[0], job, Importer()], logger: process(fleet[0]).logger)
            async let stopped: Void = Importer.$process.withValue(process(fleet[0])) { try await group.run() }
            for step in ["job", "import"] { await world.waitUntilBegun(step) }
            await group.triggerGracefulShutdown()
            try await fleet[1].withLock("import", wait: .patient) { _ in }
            world.resume("job")
            try await stopped
            #expect(world.count("job") >= 1 && world.count("import") == 0)
        }
    }

    @Test("A request fails while Redis is down. Then 900 share one rebuild, although the first is cancelled")
    func cache() async throws {
        try await withFleet { fleet async throws in
            try await LockTestBed.with { bed in
                bed.nodes[0].pause()
                let error = try await bed.advanceUntilDone {
                    await #expect(throws: LockError.self) { try await Prices(locks: bed.locks).value() }
                }
                #expect(
                    error?.code == .quorumUnreachable && error?.message.contains(/within 2(\.5)? s/) == true,
                    "\(error as Any)")
            }
            let caches = fleet.map(Prices.init)
            pricesWorld.hold("compute")
            let first = Task { try await caches[0].value() }
            await pricesWorld.waitUntilBegun("compute")
            let requests = (1..<900).map { number in Task { try await caches[number % 3].value() } }
            await pricesWorld.waitUntilBegun("get", times: 902)
            first.cancel()
            pricesWorld.resume("compute")
            for request in requests { #expect(try await request.value == "prices") }
            // Each grant of the lock reads the cache once more.
            #expect(pricesWorld.count("compute") == 1 && pricesWorld.count("get") < 900 + 100)
        }
    }

    @Test("A payout whose lease is lost before its record is not paid again")
    func payout() async throws {
        try await LockTestBed.with { bed in
            world.hold("mark invoice-1")
            async let first: Void? = try? process(bed.locks).payOut("invoice-1")
            await world.waitUntilBegun("mark invoice-1")
            await bed.loseLease("payout:invoice-1")
            #expect(await first == nil)
            world.resume("mark invoice-1")
            await bed.advance(by: .seconds(60))
            for _ in 0..<2 { try await bed.advanceUntilDone { try await process(bed.locks).payOut("invoice-1") } }
            #expect(world.count("pay") == 1 && world.count("mark") == 1)
        }
    }

    @Test("A request that is cancelled during a refresh still saves the new token")
    func oauth() async throws {
        try await withFleet { fleet async throws in
            world.hold("save token")
            let request = Task { try await process(fleet[0]).accessToken() }
            await world.waitUntilBegun("save token")
            request.cancel()
            world.resume("save token")
            _ = await request.result
            #expect(try await process(fleet[1]).accessToken() == "1" && world.count("refresh") == 1)
        }
    }

    @Test("During a deployment, the export's step ends under the lock, and the next process continues after it")
    func longWork() async throws {
        try await withFleet { fleet async throws in
            let group = ServiceGroup(services: [fleet[0]], logger: process(fleet[0]).logger)
            async let stopped: Void = group.run()
            world.hold("export 1")
            #expect(try await process(fleet[0]).startExport() == 202)
            await world.waitUntilBegun("export 1")
            let witness = try await fleet[0].acquire("witness")
            await group.triggerGracefulShutdown()
            #expect(await witness.lost() == .shutdown)
            try? await witness.release()
            #expect(try await process(fleet[1]).startExport() == 409)
            world.resume("export 1")
            try await stopped
            #expect(world.count("export") == 2)
            #expect(try await process(fleet[1]).startExport() == 202)
            try await fleet[2].withLock("export", wait: .patient) { _ in }
            #expect(world.done("export") == ["export 0", "export 1", "export 2"])
        }
    }

    @Test("An export that was paused cannot commit the step that the next holder has read")
    func pausedExport() async throws {
        try await withFleet { fleet async throws in
            world.hold("export 0")
            #expect(try await process(fleet[0]).startExport() == 202)
            await world.waitUntilBegun("export 0")
            try await fleet[2].breakLock("export")
            world.hold("read step")
            #expect(try await process(fleet[1]).startExport() == 202)
            await world.waitUntilBegun("read step", times: 2)
            world.resume("export 0")
            await world.waitUntilEnded("export 0")
            world.resume("read step")
            try await fleet[2].withLock("export", wait: .patient) { _ in }
            #expect(world.done("export") == ["export 0", "export 1", "export 2"])
        }
    }

    @Test("Messages stay in order although the worker of the first is late, and its handling fails once")
    func messages() async throws {
        try await LockTestBed.with { bed in
            let workers = [process(bed.locks), process(try bed.makeClient())]
            for message in ["2", "3"] { world.post(message) }
            try await workers[0].handleMessages(of: "ann")
            world.post("1")
            world.failOnce("process 1")
            try await bed.advanceUntilDone {
                _ = await #expect(throws: RecipeWorld.Trouble.self) { try await workers[1].handleMessages(of: "ann") }
            }
            try await overlap(at: "remove 1", bed) { try await workers[$0].handleMessages(of: "ann") }
            #expect(world.done("process") == ["process 1", "process 2", "process 3"])
        }
    }

    @Test("A paused job raises no alert, and runs again afterwards")
    func pause() async throws {
        try await LockTestBed.with { bed async throws in
            let metrics = TestMetrics()
            world.setPaused(true)
            async let _ = withMetricsFactory(metrics) { try await process(bed.locks).runReport() }
            await bed.advance(by: .seconds(1_500))
            #expect(world.count("save") == 0)
            world.setPaused(false)
            await bed.advance(by: .seconds(600))
            #expect(world.count("save") == 1)
            #expect(try metrics.expectGauge("redis_locks_job_failing", [("service", "report")]).values.max() == 0)
        }
    }

    @Test("Two clients of a test bed both get the lock")
    func competition() async throws {
        try await LockTestBed.with { bed in
            let recipe = CompetitionRecipe(bed: bed)
            try await recipe.run()
            #expect(recipe.store.writes == 2)
        }
    }
}
