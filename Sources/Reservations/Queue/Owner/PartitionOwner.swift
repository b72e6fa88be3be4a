import Reactor
import RedisLocks
import Synchronization

/// Decides the requests of one partition while this process holds the partition's lock.
struct PartitionOwner {
    /// After this time, another process gets a chance to own the partition.
    private static let longestTurn: Duration = .seconds(1800)

    private let partition: Int
    private let line: WaitingLine
    private var store: any QueueingReservationStore { line.store }
    private var queue: any ReservationQueue { line.queue }

    init(_ partition: Int, of line: WaitingLine) {
        self.partition = partition
        self.line = line
    }

    /// Competes for the partition's lock and serves the partition, until the task is cancelled.
    func run() async {
        var failures = 0
        while !Task.isCancelled {
            let isOwner = Atomic(false)
            do {
                try await line.locks.withLock(
                    "\(line.configuration.lockPrefix)\(partition)", ttl: line.configuration.ownerTTL,
                    wait: .upTo(.seconds(3_600))
                ) { lease in
                    isOwner.store(true, ordering: .relaxed)
                    try await own(lease)
                }
                failures = 0
            } catch {
                guard !Task.isCancelled else { return }
                let code = (error as? LockError)?.code
                if (error as? LockError)?.indicatesOutage == true { line.interruptPresence() }
                failures = code == .waitTimedOut ? 0 : failures + 1
                line.observer.ownershipEnded(partition, error, wasOwner: isOwner.load(ordering: .relaxed))
                _ = await BackOff(first: .milliseconds(100), ceiling: .seconds(2)).wait(failures: failures)
            }
        }
    }

    /// Decides requests until the ownership's time is up, another process takes over, or the loss of the lease cancels
    /// the task.
    private func own(_ lease: Lease) async throws {
        let size = BatchSize(maximum: line.configuration.maximumBatch, time: line.configuration.batchTime)
        // Release the lease cleanly before the lock client ends it at `maximumHold`.
        let turn: Duration = min(Self.longestTurn, line.locks.maximumHold.map { $0 / 2 } ?? Self.longestTurn)
        // Presence is recorded in the queue whichever process owns the partition, so the time before this ownership
        // counts too. That matters because an ownership may be shorter than `silence`.
        var ownership = Ownership(lease, size: size, listeningSince: line.presentSince(), until: .now + turn)
        let result: Result<Void, any Error>
        do {
            try await decide(&ownership)
            result = .success(())
        } catch {
            result = .failure(error)
        }
        await ownership.announcement?.value
        try result.get()
    }

    private func decide(_ ownership: inout Ownership) async throws {
        while !Task.isCancelled {
            do {
                guard try await takeOver(&ownership) else { return }
                while !ownership.isOver, try await serve(&ownership) {}
                return
            } catch let error as QueueError {
                // Only an outage interrupts presence. Other errors do not affect the buyers in other partitions.
                if error.code == .unavailable || error.isLoginOutage { line.interruptPresence() }
                if let refusal = await line.queueRefusal() {
                    line.observer.refusing(because: refusal)
                    try await Task.sleep(for: .seconds(1))
                    continue
                }
                try await recover(from: error, "The queue cannot be read", &ownership)
            } catch let error as StoreError {
                // The batch may be too much for one transaction, so make it smaller: a timeout must not stop the line.
                if error.code == .busy { ownership.size.halve() }
                try await recover(from: error, "The store cannot decide on a batch", &ownership)
            }
        }
    }

    /// The state of one period in which this process owns the partition under one lease.
    struct Ownership {
        let lease: Lease
        var token: Int64 { lease.fencingToken }
        /// When to release the lock. Any process, including this one, may then acquire it.
        private let end: ContinuousClock.Instant
        var isOver: Bool { end <= .now }
        var position = QueuePosition.start
        var served: Int64 = 0
        /// How many requests to take at once.
        var size: BatchSize
        /// The time since which waiting callers have been able to show their presence.
        var listeningSince: ContinuousClock.Instant
        var sweptAt = ContinuousClock.now
        /// Requests that this owner put into the queue again and has not read yet, even if later numbers were served.
        var requeued: Set<RequestName> = []
        /// The position of the last requeued entry. Once it has been read, no request in `requeued` is still in the
        /// queue.
        var requeuedThrough = QueuePosition.start
        var failures = 0
        /// The task that announces the most recent batch.
        var announcement: Task<Void, Never>?

        init(
            _ lease: Lease, size: BatchSize, listeningSince: ContinuousClock.Instant,
            until end: ContinuousClock.Instant
        ) {
            self.lease = lease
            self.end = end
            self.listeningSince = listeningSince
            self.size = size
        }
    }

    private func recover(from error: any Error, _ sentence: String, _ ownership: inout Ownership) async throws {
        // Cancellation does not count as a failure.
        try Task.checkCancellation()
        ownership.failures += 1
        // Callers may have been unable to show their presence.
        ownership.listeningSince = line.now()
        line.observer.trouble(sentence, error)
        guard await BackOff(first: .milliseconds(40), ceiling: .seconds(1)).wait(failures: ownership.failures) else {
            throw CancellationError()
        }
    }

    /// Registers this owner in the store and loads its position. Returns `false` if the store has seen a greater token.
    private func takeOver(_ ownership: inout Ownership) async throws -> Bool {
        switch try await store.takePartition(partition, token: ownership.token) {
        case .staleFence(let seen):
            // The lease is valid, but the store has seen a greater token: Redis has lost its tokens. Raise them, and
            // give up: the next owner gets a greater one.
            line.observer.staleToken(partition, token: ownership.token, seen: seen)
            await ownership.lease.raiseTokens(above: seen)
            try await Task.sleep(for: .seconds(1))
            return false
        case .taken(let position, let served):
            ownership.position = position
            ownership.served = served
        }
        line.observer.took(partition, token: ownership.token)
        return try await hasLostEntries(ownership) ? rewind(&ownership) : true
    }

    /// If the queue's last entry is before our position, the queue has lost its entries.
    private func hasLostEntries(_ ownership: Ownership) async throws -> Bool {
        try await queue.lastPosition(of: partition) ?? .start < ownership.position
    }

    /// Requeues all waiting requests and resets the position. Returns `false` if another process owns the partition.
    private func rewind(_ ownership: inout Ownership) async throws -> Bool {
        // Let the pending announcement finish first, or it would trim the new entries.
        await ownership.announcement?.value
        guard try await store.rewind(partition, token: ownership.token) else { return false }
        ownership.position = .start
        ownership.requeued = []
        line.observer.queueLost(partition)
        try await requeue(through: .max, longerThan: .zero, &ownership)
        return true
    }

    // MARK: One batch

    /// Reads and decides one batch. Returns `false` if another process owns the partition.
    private func serve(_ ownership: inout Ownership) async throws -> Bool {
        let entries = try await queue.read(
            partition, after: ownership.position, limit: ownership.size.limit, wait: .seconds(1))
        guard !entries.isEmpty else {
            ownership.failures = 0
            // Check this before requeueing, because new entries beyond our position would hide the loss.
            if try await hasLostEntries(ownership) { return try await rewind(&ownership) }
            // The queue is empty: requests that still wait in the store are missing from it.
            ownership.requeued = []
            try await requeue(through: .max, longerThan: line.configuration.intakeGrace, &ownership)
            return true
        }
        let start = ContinuousClock.now
        let before = ownership.served
        let next = try await next(entries, ownership)
        var batches = [Batch(turns: try await turns(for: next, ownership))]
        var decided: [RequestName] = []
        while !batches.isEmpty {
            let batch = batches.removeFirst()
            switch try await decide(batch, ownership) {
            case .superseded: return false
            case .split(let halves): batches = halves + batches
            case .decided(let served, let verdicts, let through):
                ownership.position = through
                ownership.served = max(ownership.served, served)
                decided += verdicts.map(\.request)
                line.observer.decided(verdicts, in: partition)
                line.board.settle(verdicts, in: partition, served: served)
                await bury(verdicts)
            }
        }
        ownership.failures = 0
        ownership.requeued.subtract(next.map(\.entry.request))
        if ownership.position >= ownership.requeuedThrough { ownership.requeued = [] }
        // Count withdrawn requests too, because a buyer's position is a difference of numbers that includes them.
        let progress = QueueProgress(
            served: ownership.served, decided: max(decided.count, Int(clamping: ownership.served - before)),
            took: .now - start)
        ownership.size.note(next.count, took: progress.took)
        await note(progress, decided, &ownership)
        if .now - ownership.sweptAt > line.configuration.intakeGrace {
            // Requests that still wait although their numbers have been served are missing from the queue.
            try await requeue(through: ownership.served, longerThan: line.configuration.intakeGrace, &ownership)
        }
        return true
    }

    /// Returns one batch. The entries that do not fit are read again later.
    private func next(_ entries: [QueueEntry], _ ownership: Ownership) async throws -> [QueueOrder.Place] {
        let missed: [WaitingRequest] = try await missed(among: entries, ownership)
        let places: [QueueOrder.Place] = QueueOrder.places(
            of: entries, missed: missed, served: ownership.served, after: ownership.position)
        return Array(places.prefix(ownership.size.limit))
    }

    /// Returns the waiting requests that were not read although an entry with a greater number was. The queue has
    /// either lost them or not received them yet.
    private func missed(among entries: [QueueEntry], _ ownership: Ownership) async throws -> [WaitingRequest] {
        let numbers = Set(entries.map(\.number).filter { $0 > ownership.served })
        // Usually the numbers have no gaps, so the store need not be asked.
        guard let last = numbers.max(), last - ownership.served > numbers.count else { return [] }
        // The name alone is not enough, because a request that has left and come back has a new number.
        let read = Set(entries.map { WaitingRequest(name: $0.request, number: $0.number) })
        return try await store.waiting(
            in: partition, after: ownership.served, through: last, longerThan: .zero,
            limit: ownership.size.limit + entries.count
        ).filter { !read.contains($0) }
    }

    private func turns(
        for places: [QueueOrder.Place], _ ownership: Ownership
    ) async throws -> [(QueuePosition, QueueBatch.Turn)] {
        let absent: Set<RequestName> = try await AbsenceDetector(line: line, partition: partition)
            .absent(among: places.map(\.entry), listeningSince: ownership.listeningSince)
        return places.map { position, entry in
            let treatment: QueueBatch.Treatment = absent.contains(entry.request) ? .skip : .decide
            return (position, QueueBatch.Turn(entry.request, treatment, number: entry.number))
        }
    }

    /// The requests of one transaction, each with its position and treatment.
    private struct Batch {
        var turns: [(position: QueuePosition, turn: QueueBatch.Turn)]
        var failures = 0
    }

    private enum Step {
        case decided(served: Int64, [BatchOutcome.Verdict], through: QueuePosition)
        case split([Batch])
        case superseded
    }

    private func decide(_ batch: Batch, _ ownership: Ownership) async throws -> Step {
        guard let through = batch.turns.last?.position else { return .split([]) }
        var looks = 0
        var end: ContinuousClock.Instant?
        var isFinal = false
        while true {
            let attempt = QueueBatch(
                partition: partition, token: ownership.token, from: ownership.position, through: through,
                turns: batch.turns.map(\.turn), isFinal: isFinal)
            do throws(StoreError) {
                switch try await store.decide(attempt) {
                case .decided(let served, let verdicts):
                    return .decided(served: served, verdicts, through: through)
                case .superseded: return .superseded
                case .overdue(let buckets):
                    looks += 1
                    // This delays the whole partition, but the transaction that is ending the expired holds may have to
                    // wait this long for a row.
                    let last = end ?? line.now() + Self.patience
                    end = last
                    isFinal = line.now() >= last
                    // If no hold could be expired here, the sweeper is ending them, and their units are free once it
                    // commits.
                    if try await !expire(buckets), !isFinal { _ = await BackOff.calls.wait(failures: looks) }
                }
            } catch {
                let next = try Self.afterFailure(batch, error, line.observer)
                // Wait, so that a short failure of the store is not taken for a faulty request.
                guard
                    await BackOff(first: .milliseconds(10), ceiling: .milliseconds(100)).wait(
                        failures: batch.failures + 1)
                else { throw StoreError(.cancelled, "The task was cancelled before the batch was tried again.") }
                return .split(next)
            }
        }
    }

    /// Ends all expired holds on these buckets, so that no buyer is refused units that are in fact free. Returns
    /// `false` if it ended none, for example because another transaction is already ending them.
    private func expire(_ buckets: [Bucket]) async throws(StoreError) -> Bool {
        var total = 0
        var count: Int
        repeat {
            count = try await store.expire(buckets, limit: Self.sweepBatch).count
            line.observer.expired(count)
            total += count
        } while count == Self.sweepBatch
        return total > 0
    }

    /// How long to wait for other transactions to end the expired holds that block a batch. ``RetryBudget`` has the
    /// same limit for a claim.
    private static let patience: Duration = .seconds(5)
    private static let sweepBatch = 1_000
    private static let maximumFailures = 3

    /// Returns the batches to try after an error that is not transient. The batch is first retried, and then bisected
    /// until the faulty request is isolated.
    private static func afterFailure(_ batch: Batch, _ error: StoreError, _ observer: QueueObserver) throws -> [Batch] {
        guard error.effect == .none, error.code == .failed || error.code == .refusedByConstraint else { throw error }
        observer.trouble("A batch cannot be decided", error)
        var batch = batch
        batch.failures += 1
        guard batch.failures >= maximumFailures else { return [batch] }
        guard batch.turns.count > 1 else {
            // Marking the request as failed has failed, too: the cause is not the request.
            guard batch.turns.allSatisfy({ $0.turn.treatment == .decide }) else { throw error }
            batch.turns = batch.turns.map {
                ($0.position, QueueBatch.Turn($0.turn.request, .fail, number: $0.turn.number))
            }
            return [batch]
        }
        let middle = batch.turns.count / 2
        return [Batch(turns: Array(batch.turns[..<middle])), Batch(turns: Array(batch.turns[middle...]))]
    }

    /// Records failed requests as dead letters for operators. An error is only logged, because the store has already
    /// recorded the failure.
    private func bury(_ verdicts: [BatchOutcome.Verdict]) async {
        for verdict in verdicts where verdict.kind == .failed {
            do throws(QueueError) {
                try await queue.bury(verdict.request, of: partition, reason: "It could not be decided; see the log.")
            } catch {
                line.observer.trouble("A request that cannot be decided cannot be kept aside in the queue", error)
            }
        }
    }

    private func note(_ progress: QueueProgress, _ decided: [RequestName], _ ownership: inout Ownership) async {
        line.board.note(progress, of: partition)
        // The announcement runs while the next batch is decided, and only one runs at a time. Its task is unstructured,
        // because a committed batch must be announced even if the lease is lost. `own` awaits it.
        await ownership.announcement?.value
        let position = ownership.position
        ownership.announcement = Task { await announce(progress, through: position, decided) }
    }

    /// Announces the progress to other processes, and trims the queue. A failure of either step is only logged.
    private func announce(_ progress: QueueProgress, through position: QueuePosition, _ decided: [RequestName]) async {
        do throws(QueueError) {
            try await queue.announce(progress, of: partition)
        } catch {
            line.observer.trouble("A decided batch cannot be announced", error)
        }
        do throws(QueueError) {
            try await queue.trim(partition, through: position, decided: decided)
        } catch {
            line.observer.trouble("What was decided cannot be taken out of the queue, which grows", error)
        }
    }

    // MARK: Recovering lost entries

    /// Appends the waiting requests that seem to be missing from the queue, oldest first. If one is in the queue after
    /// all, the duplicate entry is harmless.
    private func requeue(through last: Int64, longerThan age: Duration, _ ownership: inout Ownership) async throws {
        ownership.sweptAt = .now
        var number: Int64 = 0
        while !Task.isCancelled {
            let found = try await store.waiting(
                in: partition, after: number, through: last, longerThan: age, limit: Self.requeueLimit)
            let missing = found.filter { !ownership.requeued.contains($0.name) }
            if !missing.isEmpty {
                try await queue.append(missing, to: partition)
                ownership.requeued.formUnion(missing.map(\.name))
                ownership.requeuedThrough = try await queue.lastPosition(of: partition) ?? .start
                line.observer.requeued(missing.count, partition)
            }
            guard found.count == Self.requeueLimit, let furthest = found.last?.number else { return }
            number = furthest
        }
    }

    private static let requeueLimit = 500
}

extension LockError {
    /// Whether the lock servers may have been unreachable. If the queue uses the same servers, buyers could not show
    /// their presence then. Other errors concern only one lock, and must not stop the other partitions from skipping
    /// absent buyers.
    fileprivate var indicatesOutage: Bool {
        code == .quorumUnreachable || code == .fencingUnavailable || isLeaseLost || isLoginOutage
    }
}
