import RedisLocks
import RedisLocksTesting
import Testing

@Suite("checkReady", .timeLimit(.minutes(5)))
struct ReadinessTests {
    @Test("Concurrent calls of two clients succeed without waiting", arguments: ["", "shop:{locks}:"])
    func concurrent(prefix: String) async throws {
        try await ServiceBed.with(nodes: 3) {
            $0.keyPrefix = prefix
        } test: { bed, _ in
            let clients = try [bed.locks, bed.makeClient()]
            try await withThrowingDiscardingTaskGroup { group in
                for number in 0..<50 { group.addTask { try await clients[number % 2].checkReady() } }
            }
            #expect(try await bed.locks.heldLocks().locks.isEmpty)
        }
    }

    @Test(
        "The call throws the cause within its timeout, even if the client waits out pauses",
        arguments: [nil, Fault.hang, .unreachable])
    func timeout(fault: Fault?) async throws {
        try await ServiceBed.with {
            $0.restartGuard = .on
            $0.waitsOutPauses = true
            $0.nodeTimeout = .seconds(3)
        } test: { bed, _ in
            if let fault { bed.nodes[0].inject(fault) } else { bed.nodes[0].restart() }
            async let failure = #expect(throws: LockError.self) { try await bed.locks.checkReady(timeout: .seconds(1)) }
            await bed.advance(by: .seconds(1))
            let error = await failure
            #expect(error?.code == .quorumUnreachable && (error?.remainingPause != nil) == (fault == nil))
        }
    }
}
