import Reactor

/// A write that takes units from buckets: a claim, or an edit of an order.
protocol StockRequest: Sendable {
    associatedtype Answer: StrategyAnswer

    /// The sorted buckets from which the write takes units. They get its distributed lock and its fencing token.
    var wantedBuckets: [Bucket] { get }
    /// The sorted buckets whose rows the write locks.
    var changedBuckets: [Bucket] { get }

    /// Sends the batch to the store in one transaction, and returns an answer for each member.
    static func send(_ batch: WriteBatch<Self>, by rule: ClaimRule) async -> [Answer]
}

/// The result of a ``StockRequest``, with the counters that ``StrategyResult`` explains.
protocol StrategyAnswer: Attempt, Sendable {
    var attempts: Int { get set }
    var staleFences: Int { get set }
    var fellBack: Bool { get set }
    /// The greater token that a bucket has seen, if it has refused the write.
    var refusingFence: Int64? { get }
}

extension StrategyAnswer {
    init(_ error: StoreError) {
        self.init(.failure(error), attempts: error.attempts)
    }

    /// Returns this result with the counters of an earlier try added.
    func following(_ earlier: Self?) -> Self {
        guard let earlier else { return self }
        var result: Self = self
        result.attempts += earlier.attempts
        result.staleFences += earlier.staleFences
        result.fellBack = fellBack || earlier.fellBack
        return result
    }
}

/// The writes that a strategy brings to the store together.
struct WriteBatch<Request: StockRequest>: Sendable {
    var members: [BatchMember<Request>]
    /// A ``BatchingStore``, unless the write is alone.
    let store: any ReservationStore
    let clock: RuntimeClock
    var mode: BatchMode = .wait
    /// After how long a write stops holding up other calls; `nil` for never.
    var stallTime: Duration?
    /// For how many stall times the write keeps its lease.
    var stallFactor: Int = 1
    /// Whether this is a single write that bypasses the scheduler, and so cannot be left out.
    var isAlone: Bool = false

    /// The distinct buckets from which the members take units, sorted.
    var buckets: [Bucket] { Set(members.lazy.flatMap(\.request.wantedBuckets)).sorted() }

    /// The same batch with only some of its members.
    func keeping(_ indices: [Int]) -> Self {
        var part: Self = self
        part.members = indices.map { members[$0] }
        return part
    }

    func send(by rule: ClaimRule) async -> [Request.Answer] { await Request.send(self, by: rule) }

    /// Fails writes that never reached the store. Unless the error has another detail, they count as having used up
    /// their wait.
    func fail(with error: StoreError) -> [Request.Answer] {
        members.map { _ in Request.Answer(.failure(error.with(error.detail ?? .exhausted)), attempts: 0) }
    }
}
