import RedisLocks
import RedisLocksTesting
import ServiceLifecycle
import Testing

@Suite("A closed client says why it has ended", .timeLimit(.minutes(2)))
struct ShutdownCauseTests {
    enum End: String, CaseIterable {
        case shutdown = "`shutdown()`"
        case gracefulShutdown = "graceful shutdown of its service group"
        case cancellation = "the task of its `run()` was cancelled"
    }

    typealias Call = @Sendable (RedisLocks) async throws -> Void

    static let waits: [Call] = [
        { _ = try await $0.acquire("taken", wait: .seconds(60)) },
        { _ = try await $0.acquire("queued", as: .fair, wait: .seconds(60)) },
    ]

    static func laterCalls(_ handle: LockHandle) -> [Call] {
        waits + [
            { try await $0.withLock("x") { _ in } },
            { _ = try await $0.acquire("x", resuming: handle) },
            { try await $0.release("x", handle: handle) },
            { _ = try await $0.leader(of: "x") },
            { _ = try await $0.status(of: "x") },
            { _ = try await $0.runOnce("x", every: .seconds(60)) { _ in } },
            { try await $0.checkReady() },
            { try await $0.connect() },
        ]
    }

    private func expectClosed(_ call: Call, of locks: RedisLocks, saying words: String) async {
        let error = await #expect(throws: LockError.self) { try await call(locks) }
        #expect(error?.code == .closed)
        #expect(error?.message.contains(words) == true, "\(String(describing: error))")
    }

    @Test("Waiting calls and later calls name what has ended the client", arguments: End.allCases)
    func ended(by end: End) async throws {
        try await ServiceBed.with { bed, services in
            let handle = try await bed.locks.acquire("x").detach()
            bed.hold("taken", for: .seconds(120))
            bed.hold("queued", for: .seconds(120))
            let locks = try bed.makeClient()
            let group = services.group(locks)
            let running = Task(executorPreference: bed.executor) { try await group.run() }
            await withDiscardingTaskGroup { waiters in
                for wait in Self.waits { waiters.addTask { await expectClosed(wait, of: locks, saying: end.rawValue) } }
                await bed.settle()
                switch end {
                case .shutdown: await locks.shutdown()
                case .gracefulShutdown: await group.triggerGracefulShutdown()
                case .cancellation: running.cancel()
                }
            }
            // A second end does not replace the cause.
            running.cancel()
            _ = await running.result
            await locks.shutdown()
            for call in Self.laterCalls(handle) { await expectClosed(call, of: locks, saying: end.rawValue) }
        }
    }

    @Test("Calls after a failed start quote its error, and a new client works once the server is corrected")
    func failedStart() async throws {
        try await LockTestBed.with { bed in
            let handle = try await bed.locks.acquire("x").detach()
            let locks = try bed.makeClient()
            bed.nodes[0].inject(.refuse("NOAUTH Authentication required."))
            let failure = try await #require(throws: LockError.self) { try await locks.run() }
            bed.nodes[0].heal()
            await locks.shutdown()
            for call in Self.laterCalls(handle) { await expectClosed(call, of: locks, saying: failure.message) }
            #expect(try await bed.makeClient().withLock("y") { $0.fencingToken } > 0)
        }
    }
}
