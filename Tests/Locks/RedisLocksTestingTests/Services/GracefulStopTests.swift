import RedisLocks
import RedisLocksTesting
import ServiceLifecycle
import Testing

@Suite("A lease from `acquire` when its client stops", .timeLimit(.minutes(2)))
struct GracefulStopTests {
    enum Stop: CaseIterable { case graceful, cancellation, shutdown }

    private func process(_ test: ServiceBed) async throws -> ServiceProcess {
        let process = try ServiceProcess(test) { [$0] }
        await test.bed.settle()
        return process
    }

    /// Returns a task that ends when the client has stopped.
    private func begin(_ stop: Stop, of process: ServiceProcess, on bed: LockTestBed) -> Task<Void, Never> {
        Task(executorPreference: bed.executor) {
            switch stop {
            case .graceful: await process.group.triggerGracefulShutdown()
            case .cancellation: process.task.cancel()
            case .shutdown: return await process.locks.shutdown()
            }
            _ = await process.task.result
        }
    }

    @Test(
        "The lease is lost at once, and its lock is kept until the holder releases or drops it",
        arguments: Stop.allCases, [true, false])
    func holderEnds(stop: Stop, releases: Bool) async throws {
        try await ServiceBed.with { bed, test in
            let only = try await process(test)
            var lease = try await only.locks.acquireIfAvailable("export")
            let stopping = begin(stop, of: only, on: bed)
            #expect(await lease?.lost() == .shutdown)
            await bed.advance(by: .seconds(3))
            #expect(lease?.isValid == false && bed.nodes[0].isHeld("export"))
            if releases {
                #expect(await code { try await lease?.release() } == .leaseLost(.shutdown))
            } else {
                lease = nil
            }
            await stopping.value
            #expect(!bed.nodes[0].isHeld("export") && test.logged("left to expire") == 0)
            withExtendedLifetime(lease) {}
        }
    }

    @Test("A lock that its holder keeps is left to expire, with a warning", arguments: Stop.allCases, [1, 3])
    func holderKeeps(stop: Stop, nodes: Int) async throws {
        try await ServiceBed.with(nodes: nodes) { bed, test in
            let only = try await process(test)
            let lease = try await only.locks.acquire("export")
            _ = try await only.locks.acquire("detached", ttl: .seconds(60)).detach()
            let stopping = begin(stop, of: only, on: bed)
            _ = await lease.lost()
            await bed.advance(by: .seconds(5))
            await stopping.value
            #expect(bed.nodes.allSatisfy { $0.isHeld("export") })
            await test.waitUntilLogged("left to expire")
            await bed.advance(by: .seconds(6))
            #expect(bed.nodes.allSatisfy { !$0.isHeld(lease.name) && $0.isHeld("detached") })
        }
    }
}
