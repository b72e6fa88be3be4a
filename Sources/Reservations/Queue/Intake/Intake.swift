import Reactor

/// Writes this process's new requests for one partition to the store, and then to the queue.
///
/// Requests that arrive during a transaction are batched into the next one. So a single request is written at once, and
/// many share the cost of a commit. Only one transaction runs at a time, to preserve the order of arrival.
final class Intake: Sendable {
    typealias Answer = Result<(IntakeOutcome, AsyncStream<TicketNews>?), StoreError>
    /// `limit` is the time at which the caller stops waiting.
    fileprivate typealias Entry = (claim: Claim, limits: IntakeLimits, limit: ContinuousClock.Instant?)

    private static let maximumGathered = 20_000

    private let batcher: Batcher<Int, Entry, Answer?>

    init(
        partition: Int, store: any QueueingReservationStore, queue: any ReservationQueue, board: TicketBoard,
        observer: QueueObserver
    ) {
        let writer = IntakeWriter(partition: partition, store: store, queue: queue, board: board, observer: observer)
        batcher = Batcher(clock: .system) { _ in
            BatchLimits(members: 250)
        } work: { _, members, _ in
            let entries = members.map { $0.markSent() ? $0.request : nil }
            // Shield the write from cancellation: a caller can withdraw its request only if it learns that it was
            // accepted.
            return await Task(priority: .high) { await writer.write(entries) }.value
        }
    }

    /// The number of requests that are waiting for the current transaction to end.
    var gathered: Int { batcher.waitingCount }

    func enter(
        _ claim: Claim, limits: IntakeLimits, until limit: ContinuousClock.Instant?
    ) async throws(StoreError) -> (IntakeOutcome, AsyncStream<TicketNews>?) {
        guard gathered < Self.maximumGathered else {
            throw StoreError(
                .busy,
                "More than \(Self.maximumGathered) requests of this process are waiting to be accepted: try again later."
            )
        }
        guard !Task.isCancelled, let answer = await batcher.submit((claim, limits, limit), key: 0) else {
            throw StoreError(.cancelled, "The task was cancelled before its request joined the queue.")
        }
        guard let answer else { return try await enter(claim, limits: limits, until: limit) }
        return try answer.get()
    }
}

private struct IntakeWriter: Sendable {
    typealias Entry = Intake.Entry
    typealias Answer = Intake.Answer

    private final class Appended: Sendable {
        static let maximum: Int = 4_096
        let numbers: OutlinedMutex<[RequestName: Int64]> = OutlinedMutex([:])
    }

    let partition: Int
    let store: any QueueingReservationStore
    let queue: any ReservationQueue
    let board: TicketBoard
    let observer: QueueObserver
    /// The numbers of requests that this process has put into the queue lately.
    private let appended: Appended = Appended()

    /// Writes a batch with at most one request for each name. Identical requests share one outcome, and a different
    /// request with the same name is deferred to the next batch.
    ///
    /// - Parameter entries: `nil` for a caller who was cancelled.
    /// - Returns: `nil` for a request that must join the next batch.
    func write(_ entries: [Entry?]) async -> [Answer?] {
        var firsts: [RequestName: Int] = [:]
        var groups: [[(index: Int, entry: Entry)]] = []
        for case (let index, let entry?) in entries.enumerated() {
            guard let group = firsts[entry.claim.name] else {
                firsts[entry.claim.name] = groups.count
                groups.append([(index, entry)])
                continue
            }
            let first = groups[group][0].entry.claim
            if first.request == entry.claim.request, first.asker == entry.claim.asker {
                groups[group].append((index, entry))
            }
        }
        var answers: [Answer?] = entries.map { _ in nil }
        let accepted: [Answer] = groups.isEmpty ? [] : await accept(groups.map { $0.map(\.entry) })
        for (member, answer) in zip(groups.joined(), accepted) { answers[member.index] = answer }
        return answers
    }

    /// Returns an answer for each entry of each group.
    private func accept(_ groups: [[Entry]]) async -> [Answer] {
        do throws(StoreError) {
            let (outcomes, wasInDoubt) = try await enqueue(groups.map { $0[0] })
            var accepted: [(claim: Claim, number: Int64)] = []
            var known: [RequestName] = []
            for case (let claim, .waiting(let number)) in zip(groups.map { $0[0].claim }, outcomes) {
                if appended.numbers.withLock({ $0[claim.name] }) == number {
                    known.append(claim.name)
                } else {
                    accepted.append((claim, number))
                }
            }
            // Observe the requests before appending them, or a decision could be announced before anybody listens.
            let answers = zip(groups, outcomes).flatMap { group, outcome in
                group.map { answer($0, outcome, wasInDoubt: wasInDoubt) }
            }
            observer.accepted(accepted.map(\.claim))
            await append(accepted.map { WaitingRequest(name: $0.claim.name, number: $0.number) }, known)
            return answers
        } catch {
            guard groups.count > 1, error.effect == .none, error.code == .failed || error.code == .refusedByConstraint
            else { return groups.joined().map { _ in .failure(error) } }
            // One request that cannot be written must not fail the others: try each half.
            let first = await accept(Array(groups[..<(groups.count / 2)]))
            return await first + accept(Array(groups[(groups.count / 2)...]))
        }
    }

    private func answer(_ entry: Entry, _ outcome: IntakeOutcome, wasInDoubt: Bool) -> Answer {
        switch outcome {
        // The refusal is not final, because an earlier attempt whose response was lost may still be accepted.
        case .full where wasInDoubt, .callerLimit where wasInDoubt:
            return .failure(StoreError(.unavailable, Retry.unsettled.message, effect: .unknown))
        default: break
        }
        guard case .waiting(let number) = outcome else { return .success((outcome, nil)) }
        let news = board.observe(
            entry.claim.name, partition: partition, number: number, wanted: .init(entry.claim), isNew: true,
            until: entry.limit)
        return .success((outcome, news))
    }

    /// Records the requests in the store. Retries are safe, because the store accepts each request only once.
    private func enqueue(_ entries: [Entry]) async throws(StoreError) -> ([IntakeOutcome], wasInDoubt: Bool) {
        let claims = entries.map(\.claim)
        let limits = entries.map(\.limits).min { $0.waiting < $1.waiting } ?? IntakeLimits(waiting: 0, perCaller: 0)
        var retry = Retry(limits: RetryPolicy.Limits(maximumTries: 3, maximumRounds: 3), clock: .system)
        let outcomes = try await retry.run(refusal: { _ in nil }) { _ in
            await Result<[IntakeOutcome], StoreError> { () async throws(StoreError) in
                try await store.enqueue(claims, in: partition, limits: limits)
            }
        }.get()
        guard outcomes.count == claims.count else {
            throw StoreError(
                .failed, "The store's `enqueue` returned \(outcomes.count) outcomes for \(claims.count) requests.")
        }
        return (outcomes, retry.wasInDoubt)
    }

    /// Appends accepted requests to the queue. A failure only delays them, because the partition's owner appends them
    /// later.
    ///
    /// - Parameter known: the requests that this process has already appended. Only their presence is recorded, because
    ///   a new entry for each repetition would bloat the queue.
    private func append(_ requests: [WaitingRequest], _ known: [RequestName]) async {
        do throws(QueueError) {
            if !requests.isEmpty {
                try await queue.append(requests, to: partition)
                appended.numbers.withLock { numbers in
                    if numbers.count > Appended.maximum { numbers = [:] }
                    for request in requests { numbers[request.name] = request.number }
                }
            }
            if !known.isEmpty { try await queue.touch(known, in: partition) }
        } catch {
            observer.trouble("Requests are in the store, but could not be put into the queue", error)
        }
    }
}
