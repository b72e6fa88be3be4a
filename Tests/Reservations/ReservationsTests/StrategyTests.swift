import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import Synchronization
import Testing

/// A store whose claims return what the test specifies for each claim's number.
struct ScriptedStore: StoreWrapper {
    let memory = InMemoryReservationStore()
    /// `nil` lets the claim through.
    let answer: @Sendable (Int, Claim, ClaimRule) -> Result<ClaimOutcome, StoreError>?
    let asked = Tally()
    var inner: any ReservationStore { memory }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        if let answer = answer(asked.add(), claim, rule) { return try answer.get() }
        return try await inner.claim(claim, by: rule)
    }
}

func shirtClaim(_ quantity: Int = 1, by holder: String = "ann") -> Claim {
    Claim(
        id: .make(), holder: holder, cart: Cart(trusted: [Line(.counted("shirt"), quantity: quantity)]),
        ttl: .seconds(60), totalHold: .seconds(600), maximumLiveHolds: nil, request: nil)
}

/// Reserves through a service, and returns what the service's observer was told about the claim.
struct Claimant: Sendable {
    private final class Observer: ReservationObserver {
        let results = Mutex<[String: StrategyResult]>([:])

        func didClaim(_ claim: Claim, result: StrategyResult, duration: Duration) {
            results.withLock { $0[claim.holder] = result }
        }
    }

    private let observer = Observer()
    private let service: ReservationService

    init(_ strategy: Strategy, in store: any ReservationStore) throws {
        var configuration = ReservationService.Configuration.patient(strategy)
        configuration.observer = observer
        service = try ReservationService(store: store, configuration: configuration)
    }

    func claim(_ buckets: [Bucket] = [.counted("shirt")], by holder: String = "ann") async throws -> StrategyResult {
        _ = try? await service.reserve(buckets.map { Line($0) }, for: holder)
        return try #require(observer.results.withLock { $0.removeValue(forKey: holder) })
    }
}

extension ReservationStore {
    func stockShirts(_ quantity: Int = 5) async throws {
        _ = try await restock(StockChange(bucket: .counted("shirt"), delta: quantity, actor: "stock"))
    }
}

@Suite("Strategies", .timeLimit(.minutes(5)))
struct StrategyTests {
    @Test(
        "An optimistic claim goes on with row locks after its version checks, of which it has at least one",
        arguments: [(-5, 1), (0, 1), (1, 1), (3, 3)])
    func optimisticFallsBack(asked: Int, checks: Int) async throws {
        let store = ScriptedStore { _, _, rule in rule == .atomic ? nil : .success(.versionConflict) }
        try await store.stockShirts()
        let result = try await Claimant(Strategy.optimistic(attempts: asked), in: store).claim()
        #expect(result.attempts == checks + 1 && store.asked.value == checks + 1)
        #expect(try result.outcome.get().reservation?.state == .held)
    }

    @Test("An uncontended optimistic claim is decided by its version")
    func optimisticChecksVersion() async throws {
        let store = ScriptedStore { _, _, rule in
            #expect(rule == .optimistic(versions: [.counted("shirt"): 1]))
            return nil
        }
        try await store.stockShirts()
        let result = try await Claimant(Strategy.optimistic(), in: store).claim()
        #expect(try result.outcome.get().reservation?.state == .held && store.asked.value == 1)
    }

    @Test("A failure other than a conflict is not retried")
    func otherFailures() async throws {
        let store = ScriptedStore { _, _, _ in .failure(StoreError(.failed, "No.")) }
        for strategy in [Strategy.atomic, .optimistic(), .pessimistic()] {
            let result = try await Claimant(strategy, in: store).claim()
            #expect(result.attempts == 1)
        }
    }

    @Test(
        "A claim is tried three times on a busy database, and five times after an unknown effect",
        arguments: [(StoreError.Effect.none, 3), (.unknown, 5)])
    func rowRetries(effect: StoreError.Effect, attempts: Int) async throws {
        for strategy in [Strategy.atomic, .pessimistic()] {
            let store = ScriptedStore { _, _, _ in .failure(StoreError(.busy, "A deadlock.", effect: effect)) }
            let result = try await Claimant(strategy, in: store).claim()
            #expect(result.attempts == attempts)
            #expect(throws: StoreError.self) { try result.outcome.get() }
        }
    }

    @Test("Each strategy passes its own rule to the store", arguments: TestedStrategy.allCases)
    func rules(strategy: TestedStrategy) async throws {
        let seen = Mutex<[String]>([])
        let store = ScriptedStore { _, _, rule in
            seen.withLock { $0.append(rule.word) }
            return nil
        }
        try await store.stockShirts()
        try await withRig(MemoryHarness(), strategy) { rig in
            #expect(rig.strategy.name == strategy.rawValue)
            let result = try await Claimant(rig.strategy, in: store).claim()
            let outcome = try result.outcome.get()
            #expect(outcome.reservation != nil)
        }
        #expect(seen.withLock { $0 } == [strategy == .locked ? "fenced" : strategy.rawValue])
    }

    @Test("A cancelled task does not retry", arguments: TestedStrategy.allCases)
    func cancelled(strategy: TestedStrategy) async throws {
        try await withRig(MemoryHarness(), strategy) { rig in
            let store = ScriptedStore { _, _, _ in .failure(StoreError(.busy, "A deadlock.")) }
            try await store.stockShirts()
            let task = Task {
                withUnsafeCurrentTask { $0?.cancel() }
                return try await Claimant(rig.strategy, in: store).claim()
            }
            let result = try await task.value
            guard case .failure(let error) = result.outcome else { return #expect(Bool(false), "\(result.outcome)") }
            #expect(error.code == .cancelled)
            #expect(result.attempts <= 1)
        }
    }
}

extension ClaimOutcome {
    var reservation: Reservation? {
        switch self {
        case .held(let reservation), .replayed(let reservation): reservation
        default: nil
        }
    }
}

extension ClaimRule {
    var word: String {
        switch self {
        case .atomic: "atomic"
        case .pessimistic: "pessimistic"
        case .optimistic: "optimistic"
        case .fenced: "fenced"
        }
    }
}
