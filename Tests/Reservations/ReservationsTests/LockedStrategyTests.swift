import InMemoryLogging
import Logging
import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import Synchronization
import Testing

@Suite("Reserving under distributed locks", .timeLimit(.minutes(5)))
struct LockedStrategyTests {
    private func claim(
        _ bed: LockTestBed, in store: any ReservationStore, _ options: Strategy.LockOptions = .init(),
        by holder: String = "ann"
    ) async throws -> StrategyResult {
        let claimant = try Claimant(.locked(bed.locks, options: options), in: store)
        return try await bed.advanceUntilDone { try await claimant.claim(by: holder) }
    }

    @Test("The store gets the lease's token, and the lock is free afterwards")
    func token() async throws {
        try await LockTestBed.with { bed in
            let store = InMemoryReservationStore()
            try await store.stockShirts()
            let result = try await claim(bed, in: store)
            #expect(try result.outcome.get().reservation?.state == .held)
            #expect(!result.fellBack)
            #expect(try await store.states(of: [.counted("shirt")]).first?.fence == bed.nodes[0].fence(of: "rsv:shirt"))
            #expect(!bed.nodes[0].isHeld("rsv:shirt"))
        }
    }

    @Test(
        "A claim gets its lock and a greater token while the server pauses after a restart", arguments: [false, true])
    func pause(keepsData: Bool) async throws {
        try await LockTestBed.with { bed in
            let store = InMemoryReservationStore()
            try await store.stockShirts(2)
            _ = try await claim(bed, in: store)
            if keepsData { bed.nodes[0].restart() } else { bed.nodes[0].forgetEverything() }
            let start = bed.now
            let result = try await claim(bed, in: store, by: "bob")
            #expect(try result.outcome.get().reservation != nil && !result.fellBack && result.staleFences == 0)
            #expect(bed.now - start < .seconds(5))
            let error = await #expect(throws: LockError.self) { try await bed.locks.acquire("other", wait: .zero) }
            #expect(error?.remainingPause != nil)
        }
    }

    @Test("An unknown bucket gets no lock, so that made-up names cannot fill Redis with counters")
    func unknownBucket() async throws {
        try await LockTestBed.with { bed in
            let service = try ReservationService(
                store: InMemoryReservationStore(), configuration: .with(.locked(bed.locks, options: .init())))
            let error = await #expect(throws: ReservationError.self) {
                try await service.reserve([Line(.counted("shirt"))], for: "ann")
            }
            #expect(error?.code == .unknownBucket(.counted("shirt")))
            #expect(bed.nodes[0].fence(of: "rsv:shirt") == nil)
            try await service.restock(.counted("shirt"), by: 1, actor: "stock")
            _ = try await service.reserve([Line(.counted("shirt"))], for: "ann")
            #expect(bed.nodes[0].fence(of: "rsv:shirt") != nil)
        }
    }

    @Test(
        "If Redis issues tokens below the row's fence, the first try is refused and the retry succeeds"
    )
    func countersBehind() async throws {
        try await LockTestBed.with { bed in
            let store = InMemoryReservationStore()
            try await store.stockShirts(2)
            let clock = try await bed.locks.withLock("clock") { $0.fencingToken }
            let seen = clock + 7_200_000_000
            #expect(try await store.claim(shirtClaim(by: "ann"), by: .fenced(token: seen)).reservation != nil)
            let result = try await claim(bed, in: store, by: "bob")
            #expect(try result.outcome.get().reservation != nil)
            #expect(result.staleFences == 1)
            // Other holders may have got tokens in the hour after `seen`, and not have written yet.
            let next = try #require(try await store.states(of: [.counted("shirt")]).first?.fence)
            #expect(next > seen + 3_600_000_000)
        }
    }

    @Test("If a row's fence is far ahead of all clocks, tokens are raised only slightly above it")
    func farAhead() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.maximumTokenLead = .seconds(100 * 365 * 86_400)
        try await LockTestBed.with(configuration: configuration) { bed in
            let store = InMemoryReservationStore()
            try await store.stockShirts(2)
            let seen: Int64 = 4_000_000_000_000_000
            #expect(try await store.claim(shirtClaim(by: "ann"), by: .fenced(token: seen)).reservation != nil)
            #expect(try await claim(bed, in: store, by: "bob").outcome.get().reservation != nil)
            let next = try #require(try await store.states(of: [.counted("shirt")]).first?.fence)
            #expect((seen + 1...seen + 100).contains(next))
        }
    }

    @Test("If Redis is down under `failClosed`, nothing is written and the error is retryable")
    func failClosed() async throws {
        try await LockTestBed.with { bed in
            let store = InMemoryReservationStore()
            try await store.stockShirts()
            bed.nodes[0].inject(.unreachable)
            var options = Strategy.LockOptions()
            options.wait = .upTo(.seconds(1))
            let service = try ReservationService(
                store: store, configuration: .with(.locked(bed.locks, options: options)))
            let error = try await bed.advanceUntilDone {
                await #expect(throws: ReservationError.self) {
                    try await service.reserve([Line(.counted("shirt"))], for: "ann")
                }
            }
            #expect(error?.code == .unavailable)
            #expect(error?.attempts == 0)
            #expect(error?.isRetryable == true)
            #expect(error?.retryAfter != nil)
            #expect(try await store.states(of: [.counted("shirt")]).first?.held == 0)
        }
    }

    @Test("If Redis is down under `fallback`, the store decides without a lock and the result says so")
    func fallback() async throws {
        try await LockTestBed.with { bed in
            let store = ScriptedStore { _, _, _ in nil }
            try await store.stockShirts(1)
            bed.nodes[0].inject(.unreachable)
            var options = Strategy.LockOptions()
            options.wait = .upTo(.seconds(1))
            options.whenUnavailable = .fallback
            let first = try await claim(bed, in: store, options)
            #expect(first.fellBack)
            #expect(try first.outcome.get().reservation != nil)
            let second = try await claim(bed, in: store, options, by: "bob")
            #expect(second.fellBack)
            guard case .success(.short) = second.outcome else { return #expect(Bool(false), "\(second.outcome)") }
        }
    }

    @Test("Once an outage is known, no buyer waits or logs a warning, and locks return without a buyer's help")
    func outage() async throws {
        try await LockTestBed.with { bed in
            let store = InMemoryReservationStore(clockOf: bed.locks)
            try await store.stockShirts(9)
            let log = InMemoryLogHandler()
            var options = Strategy.LockOptions()
            options.whenUnavailable = .fallback
            let service = try ReservationService(
                store: store, configuration: .with(.locked(bed.locks, options: options)),
                logger: Logger(label: "") { _ in log })
            let start = bed.now
            var waits: [Duration] = []
            bed.nodes[0].inject(.unreachable)
            for buyer in 0..<5 {
                let asked = bed.now
                _ = try await bed.advanceUntilDone {
                    try await service.reserve([Line(.counted("shirt"))], for: "\(buyer)")
                }
                waits.append(bed.now - asked)
                if buyer == 3 { bed.nodes[0].heal() }
                await bed.advance(by: .seconds(2))
            }
            #expect(waits.map { $0 > .zero } == [true, false, false, false, false])
            #expect(
                try await service.ledger(limit: 1_000).suffix(5).map { $0.fence > 0 } == [
                    false, false, false, false, true,
                ])
            let intervals = Int((bed.now - start) / .seconds(10))
            #expect((1...1 + intervals).contains(log.entries.count { $0.level == .warning }))
        }
    }

    @Test("If Redis is down and the lock client has too many waiters, a claim still falls back")
    func crowdedOutage() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.maximumWaiters = 1
        try await LockTestBed.with(configuration: configuration) { bed in
            let store = InMemoryReservationStore()
            try await store.stockShirts()
            bed.nodes[0].inject(.unreachable)
            var options = Strategy.LockOptions()
            options.whenUnavailable = .fallback
            let claimant = try Claimant(.locked(bed.locks, options: options), in: store)
            let first = try await bed.advanceUntilDone { try await claimant.claim() }
            #expect(first.fellBack)
            let waiter = Task(executorPreference: bed.executor) { try await bed.locks.withLock("other") { _ in } }
            await bed.settle()
            let second = try await claimant.claim(by: "bob")
            #expect(second.fellBack && second.attempts == 1)
            waiter.cancel()
            _ = await waiter.result
        }
    }

    @Test("A claim that waits too long for a held lock fails as busy without asking the store, even under `fallback`")
    func waitTimesOut() async throws {
        try await LockTestBed.with { bed in
            let store = ScriptedStore { _, _, _ in nil }
            try await store.stockShirts()
            bed.hold("rsv:shirt")
            var options = Strategy.LockOptions()
            options.wait = .upTo(.seconds(2))
            options.whenUnavailable = .fallback
            let result = try await claim(bed, in: store, options)
            guard case .failure(let error) = result.outcome else { return #expect(Bool(false), "\(result.outcome)") }
            #expect(error.code == .busy)
            #expect(error.effect == .none)
            #expect(store.asked.value == 0)
            #expect(result.attempts == 0)
            #expect(!result.fellBack)
        }
    }

    @Test("A claim with a stale fence is counted and retried under a new lease, for at most three tries")
    func staleFences() async throws {
        try await LockTestBed.with { bed in
            let store = ScriptedStore { _, claim, _ in .success(.staleFence(claim.cart.buckets[0], seen: 99)) }
            try await store.stockShirts()
            let result = try await claim(bed, in: store)
            #expect(result.staleFences == 3)
            #expect(result.attempts == 3)
            guard case .success(.staleFence) = result.outcome else { return #expect(Bool(false), "\(result.outcome)") }
            let tokens = Mutex<[Int64]>([])
            let once = ScriptedStore { number, claim, rule in
                if case .fenced(let token) = rule { tokens.withLock { $0.append(token) } }
                return number == 1 ? .success(.staleFence(claim.cart.buckets[0], seen: 99)) : nil
            }
            try await once.stockShirts()
            let second = try await claim(bed, in: once)
            #expect(second.staleFences == 1)
            #expect(try second.outcome.get().reservation != nil)
            let seen = tokens.withLock { $0 }
            #expect(seen.count == 2 && seen[0] < seen[1], "the second try has a new lease: \(seen)")
        }
    }

    @Test(
        "If the lease is lost while the statement runs, the store's answer still counts",
        arguments: [
            LockTestBed.Loss.taken, .expired,
        ])
    func leaseLost(loss: LockTestBed.Loss) async throws {
        let bed = try LockTestBed()
        let memory = InMemoryReservationStore()
        try await memory.stockShirts(1)
        let (arrived, resume) = (Gate(), Gate())
        let store = PausedStore(inner: memory, arrived: arrived, resume: resume)
        let claimant = try Claimant(.locked(bed.locks), in: store)
        let task = Task { try await claimant.claim() }
        await arrived.wait()
        await bed.loseLease("rsv:shirt", as: loss)
        resume.open()
        let result = try await task.value
        #expect(try result.outcome.get().reservation?.state == .held)
        #expect(try await memory.states(of: [.counted("shirt")]).first?.held == 1)
        #expect(try await memory.audit(grace: .zero).isClean)
        await bed.shutdown()
    }

    @Test("The service retries a statement that was cancelled because its lease was lost")
    func lossCancels() async throws {
        let bed = try LockTestBed()
        let store = ScriptedStore { number, _, _ in
            number == 1 ? .failure(StoreError(.cancelled, "Cancelled by its task.", effect: .unknown)) : nil
        }
        try await store.stockShirts(1)
        let service = try ReservationService(store: store, configuration: .with(.locked(bed.locks)))
        let reservation = try await service.reserve([Line(.counted("shirt"))], for: "ann")
        #expect(reservation.state == .held)
        #expect(store.asked.value == 2)
        await bed.shutdown()
    }

    @Test("A statement that was cancelled because its lease was lost is reported as busy, not as cancelled")
    func lossIsNoCancellation() async throws {
        try await LockTestBed.with { bed in
            let store = ScriptedStore { _, _, _ in .failure(StoreError(.cancelled, "Cancelled by its task.")) }
            try await store.stockShirts()
            let result = try await claim(bed, in: store)
            guard case .failure(let error) = result.outcome else { return #expect(Bool(false), "\(result.outcome)") }
            #expect(error.code == .busy)
            #expect(error.effect == .none)
        }
    }

    @Test("A claim that is cancelled while it waits for the lock does not fall back")
    func cancelledWhileWaiting() async throws {
        let bed = try LockTestBed()
        let store = ScriptedStore { _, _, _ in nil }
        try await store.stockShirts()
        bed.hold("rsv:shirt")
        var options = Strategy.LockOptions()
        options.whenUnavailable = .fallback
        let claimant = try Claimant(.locked(bed.locks, options: options), in: store)
        let task = Task { try await claimant.claim() }
        while bed.nodes[0].requestCount(.acquire) == 0 { await Task.yield() }
        task.cancel()
        let result = try await task.value
        guard case .failure(let error) = result.outcome else { return #expect(Bool(false), "\(result.outcome)") }
        #expect(error.code == .cancelled)
        #expect(!result.fellBack)
        #expect(store.asked.value == 0)
        await bed.shutdown()
    }

    @Test("A cart takes one lock per bucket, and the names do not include the holder")
    func names() async throws {
        try await LockTestBed.with { bed in
            let buckets: [Bucket] = [.counted("shirt"), .seat("hall", "A1"), .night("room", "2099-12-24")]
            let held = Mutex<[Bool]>([])
            let store = ScriptedStore { _, _, _ in
                held.withLock {
                    $0 = ["rsv:shirt", "rsv:hall/seat/A1", "rsv:room/night/2099-12-24"].map(bed.nodes[0].isHeld)
                }
                return .success(.versionConflict)
            }
            for bucket in buckets { _ = try await store.restock(StockChange(bucket: bucket, delta: 1, actor: "stock")) }
            let claimant = try Claimant(.locked(bed.locks), in: store)
            _ = try await bed.advanceUntilDone { try await claimant.claim(buckets) }
            #expect(held.withLock { $0 } == [true, true, true])
        }
    }
}

/// Blocks claims until `resume` opens, and then completes them even if their task was cancelled.
struct PausedStore: StoreWrapper {
    let inner: any ReservationStore
    let arrived: Gate
    let resume: Gate

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        arrived.open()
        await resume.wait()
        let result = await Task.detached { [inner] in
            do throws(StoreError) {
                return Result<ClaimOutcome, StoreError>.success(try await inner.claim(claim, by: rule))
            } catch {
                return .failure(error)
            }
        }.value
        return try result.get()
    }
}
