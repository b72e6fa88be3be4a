import TestSupport
import Testing

@testable import RedisLocks

/// Tasks that may wait for the server's answer on their own threads (`maximumBlocking`), alone and among others.
@Suite("Answers that are waited for on the caller's thread", .timeLimit(.minutes(5)))
struct BlockingTests {
    private static var configuration: RedisLocks.Configuration {
        var configuration = RedisLocks.Configuration()
        configuration.maximumBlocking = .milliseconds(1)
        return configuration
    }

    @Test("A lone task takes one lock after the other, and a lease that is kept is renewed meanwhile")
    func alone() async throws {
        try await withLocks(configuration: Self.configuration) { server, locks in
            let kept = try await locks.acquire("kept", ttl: .seconds(3))
            let isRenewed = Flag()
            let watcher = Task {
                for await case .renewed in kept.events { return isRenewed.set() }
            }
            var tokens: [Int64] = []
            while !isRenewed.isSet {
                let lease = try await locks.acquire("job")
                tokens.append(lease.fencingToken)
                try await lease.release()
            }
            #expect(kept.isValid)
            #expect(zip(tokens, tokens.dropFirst()).allSatisfy { $0 < $1 })
            #expect(try server.command("EXISTS", "job") == "0")
            try await kept.release()
            await watcher.value
        }
    }

    @Test("Tasks of two clients that want the same name get it one after the other, and a cancelled one leaves nothing")
    func amongOthers() async throws {
        try await withLocks(configuration: Self.configuration) { server, locks in
            let other = try RedisLocks(.node(server.url))
            let log = VisitLog()
            try await withThrowingTaskGroup { group in
                for worker in 0..<4 {
                    group.addTask {
                        for _ in 0..<100 {
                            try await (worker < 3 ? locks : other).withLock("job") { lease in
                                log.enter(lease.fencingToken)
                                log.leave()
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(log.overlaps == 0)
            #expect(log.tokens.count == 400 && Set(log.tokens).count == 400)

            let holder = try await other.acquire("job")
            let waiting = Task { try await locks.acquire("job", wait: .upTo(.seconds(600))) }
            waiting.cancel()
            await #expect(throws: LockError.self) { try await waiting.value }
            try await holder.release()
            #expect(try server.command("EXISTS", "job") == "0")
            await other.shutdown()
        }
    }
}
