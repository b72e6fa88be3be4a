import RedisLocks
import RedisLocksTesting
import ServiceLifecycle
import Testing

@Suite("A lease from `acquire` when its client stops", .timeLimit(.minutes(2)))
struct GracefulStopTests {
    private func process(_ test: ServiceBed) async throws -> ServiceProcess {
        let process = try ServiceProcess(test) { [$0] }
        await test.bed.settle()
        return process
    }

    @Test(
        "The lease is lost at once, and its lock is kept until the holder releases or drops it",
        arguments: [true, false])
    func holderEnds(releases: Bool) async throws {
        try await ServiceBed.with { bed, test in
            let only = try await process(test)
            var lease = try await only.locks.acquireIfAvailable("export")
            await only.group.triggerGracefulShutdown()
            _ = await lease?.lost()
            await bed.advance(by: .seconds(3))
            #expect(lease?.isValid == false && bed.nodes[0].isHeld("export"))
            if releases { try? await lease?.release() } else { lease = nil }
            try await only.task.value
            #expect(!bed.nodes[0].isHeld("export"))
            withExtendedLifetime(lease) {}
        }
    }

    @Test(
        "A lock that its holder keeps is free when `run()` returns, after the grace or the lease's time",
        arguments: [(60, 5), (3, 3)], [1, 3])
    func holderKeeps(times: (ttl: Int, end: Int), nodes: Int) async throws {
        try await ServiceBed.with(nodes: nodes) { bed, test in
            let only = try await process(test)
            let lease = try await only.locks.acquire("export", ttl: .seconds(times.ttl))
            await only.group.triggerGracefulShutdown()
            _ = await lease.lost()
            await bed.advance(by: .seconds(times.end) - .milliseconds(200))
            #expect(bed.nodes.allSatisfy { $0.isHeld("export") })
            await bed.advance(by: .milliseconds(200))
            try await only.task.value
            #expect(bed.nodes.allSatisfy { !$0.isHeld("export") } && !lease.isValid)
        }
    }

    @Test("A direct shutdown ends the grace, and a detached lock stays")
    func shutdownDuringGrace() async throws {
        try await ServiceBed.with { bed, test in
            let only = try await process(test)
            let lease = try await only.locks.acquire("export")
            _ = try await only.locks.acquire("detached").detach()
            await only.group.triggerGracefulShutdown()
            _ = await lease.lost()
            await bed.advance(by: .seconds(1))
            await only.locks.shutdown()
            #expect(!bed.nodes[0].isHeld(lease.name) && bed.nodes[0].isHeld("detached"))
        }
    }

    @Test("After a cancellation, a lock that its holder keeps is left to expire")
    func cancellation() async throws {
        try await ServiceBed.with { bed, test in
            let only = try await process(test)
            let lease = try await only.locks.acquire("export")
            only.task.cancel()
            _ = await lease.lost()
            await bed.advance(by: .seconds(6))
            _ = await only.task.result
            #expect(bed.nodes[0].isHeld(lease.name))
        }
    }
}
