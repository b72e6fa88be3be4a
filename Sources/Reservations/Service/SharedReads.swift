import Synchronization

/// Tells buyers that a cart is sold out, with one read for all who ask about its first bucket at the same time.
///
/// A caller never gets a read that is under way, only the next: so the refusal is true at a moment of its call, and whatever was
/// done under its key before is found.
final class SharedReads: Sendable {
    private typealias Answer = Result<[Shortage], StoreError>
    private typealias Caller = (claim: Claim, teller: AsyncStream<Answer>.Continuation)

    private let store: any ReservationStore
    /// For each bucket that is being read, those who wait for the next read.
    private let waiting = Mutex<[Bucket: [Caller]]>([:])
    /// Buckets that were short when a claim last asked.
    private let short = Mutex<Set<Bucket>>([])

    private static let largestRead = 500
    /// Buyers may make up names. Then it begins anew.
    private static let mostShort = 100_000

    init(store: any ReservationStore) {
        self.store = store
    }

    var waitingCount: Int { waiting.withLock { $0.values.reduce(0) { $0 + $1.count } } }

    /// Whether a read is likely to spare the claim.
    func expectsShortage(of cart: Cart) -> Bool { short.withLock { $0.isDisjoint(with: cart.buckets) } == false }

    func note(_ outcome: ClaimOutcome) {
        short.withLock { short in
            if short.count > Self.mostShort { short = [] }
            if case .short(let shortages) = outcome { short.formUnion(shortages.map(\.bucket)) }
            if case .held(let reservation) = outcome { short.subtract(reservation.lines.map(\.bucket)) }
        }
    }

    /// `nil` when the claim has to be made.
    func refusal(of claim: Claim) async throws(StoreError) -> ClaimOutcome? {
        guard let bucket = claim.cart.buckets.first else { return nil }
        let (answers, teller) = AsyncStream.makeStream(of: Answer.self)
        let isFirst = waiting.withLock { waiting in
            defer { waiting[bucket, default: []].append((claim, teller)) }
            return waiting[bucket] == nil
        }
        // Unstructured, since it serves all callers and ends with the last of them.
        if isFirst { Task { await read(bucket) } }
        for await answer in answers { return ClaimOutcome(final: try answer.get()) }
        throw StoreError(.cancelled, "The task was cancelled; nothing was changed.", attempts: 0)
    }

    private func read(_ bucket: Bucket) async {
        while let callers = nextCallers(of: bucket) {
            do throws(StoreError) {
                var answers = try await store.shortages(for: callers.map(\.claim))[...]
                for caller in callers { caller.teller.yield(.success(answers.popFirst() ?? [])) }
            } catch {
                // Claims try again when the store is busy.
                for caller in callers { caller.teller.yield(error.code == .busy ? .success([]) : .failure(error)) }
            }
        }
    }

    private func nextCallers(of bucket: Bucket) -> [Caller]? {
        waiting.withLock { waiting in
            guard let all = waiting.removeValue(forKey: bucket), !all.isEmpty else { return nil }
            waiting[bucket] = Array(all.dropFirst(Self.largestRead))
            return Array(all.prefix(Self.largestRead))
        }
    }
}

extension ClaimOutcome {
    /// `nil` without shortages, and where holds whose time is up may be all that is in the way: a claim ends those.
    init?(final shortages: [Shortage]) {
        guard !shortages.isEmpty, !shortages.allSatisfy(\.mayBeCovered) else { return nil }
        self = .short(shortages)
    }
}
