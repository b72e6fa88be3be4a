import RedisLocks
import RedisLocksTesting
import Testing

@Suite("A lease from acquire when the client's run() is cancelled", .timeLimit(.minutes(2)))
struct CancelledServiceTests {
    enum End: CaseIterable { case release, shutdown, expiry }

    @Test("The lease is lost, and its lock stays until a release, a shutdown or its expiry", arguments: End.allCases)
    func cancelled(_ end: End) async throws {
        try await LockTestBed.with { bed in
            let locks = try bed.makeClient()
            let lease = try await locks.acquire("x")
            let service = Task(executorPreference: bed.executor) { try await locks.run() }
            service.cancel()
            #expect(await lease.lost() == .shutdown)
            await bed.advance(by: .seconds(4))
            #expect(bed.nodes[0].isHeld("x"))
            switch end {
            case .release: #expect(await code { try await lease.release() } == .leaseLost(.shutdown))
            case .shutdown: await locks.shutdown()
            case .expiry: await bed.advance(by: .seconds(2))
            }
            try await service.value
            #expect(bed.nodes[0].isHeld("x") == (end == .expiry) && !lease.isValid)
        }
    }
}
