import RedisLocks
import RedisLocksTesting
import Testing

private final class Unshared {
    var count = 0
}

@Suite("Lock bodies as ordinary closures", .timeLimit(.minutes(5)))
struct BodyTests {
    private actor Account {
        private(set) var balance = 0

        func pay(_ locks: RedisLocks) async throws {
            try await locks.withLock("account") { _ in
                await Task.yield()
                preconditionIsolated()
                balance += 1
            }
            try await locks.withLockIfAvailable(["account", "other"]) { _ in balance += 10 }
        }

        /// A closure that does not capture the actor does not inherit its isolation by default.
        func isolation(under locks: RedisLocks) async throws -> Bool {
            try await locks.withLock("account") { _ in Self.current() } === self
        }

        /// `other` is this actor. The bodies do not capture `self`, so they rely on the library to start them on it.
        func countBodies(runningOn other: any Actor, under locks: RedisLocks) async throws -> Int {
            var count = 0
            let body: nonisolated(nonsending) () async -> Void = {
                other.preconditionIsolated()
                await Task.yield()
                other.preconditionIsolated()
                count += 1
            }
            try await locks.withLock("lock") { _ in await body() }
            try await locks.withLockIfAvailable("free") { _ in await body() }
            try await locks.withFence("fence") { _ in await body() }
            try await locks.withLeadership("leader") { _ in await body() }
            _ = try await locks.runOnce("job", every: .seconds(60)) { _ in await body() }
            return count
        }

        func isBeside(under locks: RedisLocks) async throws -> Bool {
            try await locks.withLock("account") { @concurrent _ in Self.current() } == nil
        }

        private static func current(_ actor: isolated (any Actor)? = #isolation) -> (any Actor)? { actor }

        func outliveLoss(_ bed: LockTestBed) async -> (error: LockError?, isCallerCancelled: Bool) {
            do {
                try await bed.locks.withLock("account") { _ in
                    await bed.loseLease("account")
                    for await _ in AsyncStream<Never>(Never.self, { _ in }) {}
                    balance = Task.isCancelled ? -1 : 1
                }
                return (nil, Task.isCancelled)
            } catch {
                return (error as? LockError, Task.isCancelled)
            }
        }
    }

    @Test("Every kind of body starts and continues on its caller's actor, even if it does not capture that actor")
    func executor() async throws {
        try await LockTestBed.with { bed in
            let account = Account()
            let count = try await bed.advanceUntilDone {
                try await account.countBodies(runningOn: account, under: bed.locks)
            }
            #expect(count == 5)
        }
    }

    @Test("A body can change a local variable, call a non-escaping closure and return a non-Sendable value")
    func local() async throws {
        @Sendable func count(under locks: RedisLocks, by step: () -> Int) async throws -> Int {
            var sum = 0
            let object = Unshared()
            let same = try await locks.withLock("job") { _ in
                sum += step()
                object.count += 10
                return object
            }
            return sum + same.count + object.count
        }
        try await LockTestBed.with { bed async throws in #expect(try await count(under: bed.locks) { 1 } == 21) }
    }

    @Test("A body runs on its caller's actor and can change the actor's state")
    func actor() async throws {
        try await LockTestBed.with { bed in
            let account = Account()
            try await account.pay(bed.locks)
            #expect(await account.balance == 11)
            #expect(try await account.isolation(under: bed.locks))
            #expect(try await account.isBeside(under: bed.locks))
        }
    }

    @Test("A lost lease cancels the body but not its caller")
    func loss() async throws {
        try await LockTestBed.with { bed in
            let account = Account()
            let (error, isCallerCancelled) = await account.outliveLoss(bed)
            #expect(error?.code == .leaseLost(.taken) && !isCallerCancelled)
            #expect(await account.balance == -1)
        }
    }

    @Test("A body's nil result is distinguishable from an unavailable lock")
    func optional() async throws {
        try await LockTestBed.with { bed async throws in
            #expect(try await bed.locks.withLock("job") { _ in Int?.none } == nil)
            #expect(try await bed.locks.withLockIfAvailable("job") { _ in Int?.none } == .some(nil))
        }
    }

    @Test("The names to lock can be passed as a Set")
    func set() async throws {
        try await LockTestBed.with { bed in
            let names: Set = ["a", "b"]
            #expect(try await bed.locks.withLock(names, wait: .seconds(2)) { Set($0.names) } == names)
            let lease = try await bed.locks.acquire(names)
            #expect(try await bed.locks.acquireIfAvailable(names) == nil)
            try await lease.release()
        }
    }

    @Test("A Wait is written like a Duration, and accepts negative, NaN and infinite values")
    func wait() {
        let waits: [Wait] = [.seconds(2), .seconds(0.5), .milliseconds(30), .zero, .seconds(-1), .seconds(Double.nan)]
        #expect(waits == [2000, 500, 30, 0, 0, 0].map { .upTo(.milliseconds($0)) })
        #expect(Wait.seconds(Double.infinity) == .milliseconds(UInt64.max))
    }
}
