import CRawRedis
import Reservations
import Synchronization
import TestSupport

/// One strategy on one store, with its own buckets. Buyers run against it once or several times.
struct Field: Sendable {
    let entrant: ReservationStage.Entrant
    let buckets: [Bucket]
    let book: Book
    let service: ReservationService
    private let counter = AttemptCounter()
    private let deadlocksBefore: Int

    /// Stocks the buckets.
    ///
    /// - Parameter minimumHold: the shortest hold that buyers may ask for.
    init(
        _ entrant: ReservationStage.Entrant, _ capacities: [Bucket: Int], minimumHold: Duration? = nil
    ) async throws {
        self.entrant = entrant
        buckets = capacities.keys.sorted()
        book = Book(capacities)
        var configuration = ReservationService.Configuration()
        configuration.strategy = entrant.strategy
        configuration.observer = counter
        configuration.limits.liveHoldsPerHolder = nil
        if let minimumHold { configuration.limits.minimumHold = minimumHold }
        service = try ReservationService(store: entrant.store, configuration: configuration)
        deadlocksBefore = Self.deadlocks(entrant)
        try await ReservationStage.stock(capacities, in: entrant.store)
    }

    /// Counts how often the store was asked.
    private final class AttemptCounter: ReservationObserver {
        let attempts = Atomic(0)

        func didClaim(_ claim: Claim, result: StrategyResult, duration: Duration) {
            attempts.add(result.attempts, ordering: .relaxed)
        }
    }

    /// Runs buyers that each begin a turn when their last one ends, until the time is up or `turn` returns `false`.
    func closedLoop(
        workers: Int, seconds: Double, _ turn: @escaping @Sendable (inout Buyer) async -> Bool
    ) async -> Tally {
        let notes = (0..<workers).map { _ in Notes() }
        var total = await timed(notes) {
            let deadline = ContinuousClock.now + .seconds(seconds)
            await withDiscardingTaskGroup { group in
                for (number, notes) in notes.enumerated() {
                    group.addTask {
                        var buyer = Buyer(number: number, field: self, notes: notes)
                        while ContinuousClock.now < deadline, await turn(&buyer) {}
                    }
                }
            }
        }
        total.sample.byWorker = notes.map(\.tally.sample.operations)
        return total
    }

    /// Runs buyers that arrive on schedule, however long the others take. Latencies count from the scheduled arrival.
    func openLoop(
        buyers: Int, seconds: Double, maximumOutstanding: Int, _ turn: @escaping @Sendable (inout Buyer) async -> Void
    ) async -> Tally {
        let notes = Notes()
        return await timed([notes]) {
            let start = ContinuousClock.now
            let outstanding = Outstanding()
            await withDiscardingTaskGroup { group in
                for number in 0..<buyers {
                    let came = start + .seconds(seconds * Double(number) / Double(buyers))
                    // sleep: the arrival schedule is the load that is measured
                    if came > .now { try? await Task.sleep(until: came, clock: .continuous) }
                    guard outstanding.count < maximumOutstanding else {
                        notes.write { $0.dropped += 1 }
                        continue
                    }
                    outstanding.enter()
                    group.addTask {
                        var buyer = Buyer(number: number, field: self, notes: notes, came: came)
                        await turn(&buyer)
                        outstanding.leave()
                    }
                }
            }
        }
    }

    /// Counts the buyers whose turn has not ended.
    private final class Outstanding: Sendable {
        private let number = Atomic(0)
        var count: Int { number.load(ordering: .relaxed) }
        func enter() { number.add(1, ordering: .relaxed) }
        func leave() { number.subtract(1, ordering: .relaxed) }
    }

    /// Sums what was recorded while `body` ran. Each tally has two histograms, which are slow to create and to merge,
    /// so both steps happen outside the measured time.
    private func timed(_ notes: [Notes], _ body: () async -> Void) async -> Tally {
        // If the watch cannot start, the report only lacks the database's time.
        let watch = entrant.cluster.flatMap { try? DatabaseWatch($0) }
        let (start, spent) = (ContinuousClock.now, raw_process_cpu_us())
        let attempts = counter.attempts.load(ordering: .relaxed)
        await body()
        let (elapsed, used) = ((ContinuousClock.now - start) / .seconds(1), raw_process_cpu_us() - spent)
        let database = watch?.end(after: elapsed)
        var total = Tally()
        for note in notes { total.add(note.tally) }
        (total.sample.seconds, total.sample.clientMicroseconds, total.database) = (elapsed, Double(used), database)
        total.attempts = counter.attempts.load(ordering: .relaxed) - attempts
        return total
    }

    /// Call this after all buyers have finished.
    func faults() async throws -> Faults {
        var states: [BucketState] = []
        for start in stride(from: 0, to: buckets.count, by: 500) {
            states += try await entrant.store.states(of: Array(buckets[start..<min(start + 500, buckets.count)]))
        }
        var faults = book.faults(beside: states)
        faults.deadlocks = Self.deadlocks(entrant) - deadlocksBefore
        return faults
    }

    /// The server logs every deadlock, even if the client retries the transaction.
    private static func deadlocks(_ entrant: ReservationStage.Entrant) -> Int {
        (entrant.cluster?.log ?? "").split(separator: "\n").count { $0.contains("deadlock detected") }
    }
}
