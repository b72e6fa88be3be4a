import DequeModule

/// Requests of this process for one line, on their way into the store and the queue.
///
/// While one transaction is under way the next requests gather, and go together in the next: a lone request goes at once, and
/// many share the cost of a commit.
actor Intake {
    typealias Answer = Result<(IntakeOutcome, AsyncStream<TicketNews>?), StoreError>

    private struct Entry {
        let claim: Claim
        let limits: IntakeLimits
        /// Until when its caller waits.
        let limit: ContinuousClock.Instant?
        let continuation: CheckedContinuation<Answer, Never>
        /// Repetitions of the same request, answered like this one.
        var repetitions: [Entry] = []
    }

    private let partition: Int
    private let store: any QueueingReservationStore
    private let queue: any ReservationQueue
    private let board: TicketBoard
    private let observer: QueueObserver
    private var entries: Deque<Entry> = []
    private var isBusy = false
    /// The numbers of requests that this process has put into the queue lately.
    private var appended: [RequestName: Int64] = [:]

    private static let maximumBatch = 250
    private static let maximumGathered = 20_000
    private static let maximumTries = 3
    private static let maximumAppended = 4_096

    init(
        partition: Int, store: any QueueingReservationStore, queue: any ReservationQueue, board: TicketBoard,
        observer: QueueObserver
    ) {
        self.partition = partition
        self.store = store
        self.queue = queue
        self.board = board
        self.observer = observer
    }

    /// How many wait for the transaction that is under way.
    var gathered: Int { entries.count }

    /// Cancellation does not interrupt a call: its caller must learn that the request was accepted, to withdraw it.
    func enter(
        _ claim: Claim, limits: IntakeLimits, until limit: ContinuousClock.Instant?
    ) async throws(StoreError) -> (IntakeOutcome, AsyncStream<TicketNews>?) {
        guard !Task.isCancelled else {
            throw StoreError(.cancelled, "The task was cancelled before its request joined the queue.")
        }
        guard entries.count < Self.maximumGathered else {
            throw StoreError(
                .busy,
                "More than \(Self.maximumGathered) requests of this process are waiting to be accepted: try again later."
            )
        }
        let answer = await withCheckedContinuation { continuation in
            entries.append(Entry(claim: claim, limits: limits, limit: limit, continuation: continuation))
            if !isBusy {
                isBusy = true
                // Unstructured, since it serves all callers and ends with the last of them. High priority, since they
                // wait for it.
                Task(priority: .high) { await self.work() }
            }
        }
        return try answer.get()
    }

    private func work() async {
        while !entries.isEmpty {
            await accept(take())
        }
        isBusy = false
    }

    /// Takes the next entries in order, but only one request for each name. Repetitions join it; another request with
    /// the same name waits for the next batch.
    private func take() -> [Entry] {
        var taken: [Entry] = []
        var places: [RequestName: Int] = [:]
        var others: [Entry] = []
        while taken.count < Self.maximumBatch, let entry = entries.popFirst() {
            guard let place = places[entry.claim.name] else {
                places[entry.claim.name] = taken.count
                taken.append(entry)
                continue
            }
            if taken[place].claim.request == entry.claim.request, taken[place].claim.asker == entry.claim.asker {
                taken[place].repetitions.append(entry)
            } else {
                others.append(entry)
            }
        }
        entries.prepend(contentsOf: others)
        return taken
    }

    private func accept(_ entries: [Entry]) async {
        do throws(StoreError) {
            let outcomes = try await enqueue(entries)
            var accepted: [(claim: Claim, number: Int64)] = []
            var known: [RequestName] = []
            var answers: [(Entry, Answer)] = []
            for (entry, outcome) in zip(entries, outcomes) {
                if case .waiting(let number) = outcome {
                    if appended[entry.claim.name] == number {
                        known.append(entry.claim.name)
                    } else {
                        accepted.append((entry.claim, number))
                    }
                }
                // Observe it before it is in the queue, or its decision may be announced before anybody listens.
                answers += (CollectionOfOne(entry) + entry.repetitions).map { ($0, answer($0, outcome)) }
            }
            observer.accepted(accepted.map(\.claim))
            await append(accepted.map { WaitingRequest(name: $0.claim.name, number: $0.number) }, known)
            for (entry, answer) in answers { entry.continuation.resume(returning: answer) }
        } catch {
            if entries.count > 1, error.effect == .none, error.code == .failed || error.code == .refusedByConstraint {
                // One request that cannot be written must not fail the others: try each half.
                await accept(Array(entries[..<(entries.count / 2)]))
                await accept(Array(entries[(entries.count / 2)...]))
                return
            }
            for entry in entries.flatMap({ CollectionOfOne($0) + $0.repetitions }) {
                entry.continuation.resume(returning: .failure(error))
            }
        }
    }

    private func answer(_ entry: Entry, _ outcome: IntakeOutcome) -> Answer {
        guard case .waiting(let number) = outcome else { return .success((outcome, nil)) }
        let news = board.observe(
            entry.claim.name, partition: partition, number: number, wanted: .init(entry.claim), isNew: true,
            until: entry.limit)
        return .success((outcome, news))
    }

    /// Every try may be repeated: the store accepts a request once.
    private nonisolated func enqueue(_ entries: [Entry]) async throws(StoreError) -> [IntakeOutcome] {
        let claims = entries.map(\.claim)
        let limits = entries.map(\.limits).min { $0.waiting < $1.waiting } ?? IntakeLimits(waiting: 0, perCaller: 0)
        var retry = Retry(maximumRounds: Self.maximumTries)
        let outcomes = try await retry.run(refusal: { _ in nil }) { attempts in
            await Retry.attempt(&attempts) { () async throws(StoreError) in
                try await store.enqueue(claims, in: partition, limits: limits)
            }
        }
        guard outcomes.count == claims.count else {
            throw StoreError(
                .failed, "The store's `enqueue` returned \(outcomes.count) outcomes for \(claims.count) requests.")
        }
        return outcomes
    }

    /// An accepted request that does not get into the queue is put there by the line's owner later: it is late, not lost.
    ///
    /// - Parameter known: those that this process has put there before. Their callers show that they still wait; a second entry each time
    ///   would make the queue long.
    private func append(_ requests: [WaitingRequest], _ known: [RequestName]) async {
        do throws(QueueError) {
            if !requests.isEmpty {
                try await queue.append(requests, to: partition)
                if appended.count > Self.maximumAppended { appended = [:] }
                for request in requests { appended[request.name] = request.number }
            }
            if !known.isEmpty { try await queue.touch(known, in: partition) }
        } catch {
            observer.trouble("Requests were accepted and could not be put into the queue; the owner will", error)
        }
    }
}
