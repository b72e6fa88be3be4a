/// An edit on its way to the store.
package struct EditRequest: Sendable {
    package var replacement: Replacement
    /// Whether it is for ``OrderStore/exchange(_:)``.
    package let isExchange: Bool
    /// The units that the edit adds and removes. Only the service needs them.
    let added: [Line]
    let removed: [Line]

    var wantedBuckets: [Bucket] { added.map(\.bucket) }
    var changedBuckets: [Bucket] { (added + removed).map(\.bucket).sorted() }
    /// The store also writes the lines that stay the same.
    var writtenLines: Int { replacement.lines.count + removed.count }

    package init(_ replacement: Replacement, isExchange: Bool, added: [Line] = [], removed: [Line] = []) {
        self.replacement = replacement
        self.isExchange = isExchange
        self.added = added
        self.removed = removed
    }

    func sendAlone(to store: any OrderStore) async throws(StoreError) -> ResolutionOutcome {
        try await isExchange ? store.exchange(replacement) : store.replace(replacement)
    }
}

/// A store that decides several edits in one transaction.
package protocol EditBatchingStore: BatchingStore, OrderStore {
    /// Decides each edit as ``OrderStore/replace(_:)`` or ``OrderStore/exchange(_:)`` would. All edits must have the same
    /// ``Replacement/isReturn`` and ``Replacement/fencingToken``.
    ///
    /// - Returns: `nil` for an edit that was left out, and a failure for one that has its own error. Neither has changed
    ///   anything.
    func replace(batch: [EditRequest], mode: BatchMode) async throws(StoreError) -> [Result<
        ResolutionOutcome, StoreError
    >?]
}

extension EditRequest: StockRequest {
    struct Answer: StrategyAnswer {
        let outcome: Result<ResolutionOutcome, StoreError>
        var attempts: Int
        var staleFences: Int = 0
        var fellBack: Bool = false

        var refusingFence: Int64? { error?.refusingFence }

        init(_ outcome: Result<ResolutionOutcome, StoreError>, attempts: Int) {
            self.outcome = outcome
            self.attempts = attempts
            if refusingFence != nil { staleFences = 1 }
        }
    }

    static func send(_ batch: WriteBatch<Self>, by rule: ClaimRule) async -> [Answer] {
        typealias Decision = Result<ResolutionOutcome, StoreError>
        func write(_ requests: [Self]) async throws(StoreError) -> [Decision?] {
            var requests: [Self] = requests
            for index in requests.indices { requests[index].replacement.fencingToken = rule.fencingToken }
            if !batch.isAlone, let store = batch.store as? any EditBatchingStore {
                return try await store.replace(batch: requests, mode: batch.mode)
            }
            guard let store = batch.store as? any OrderStore else { preconditionFailure("The store has no orders.") }
            return [.success(try await requests[0].sendAlone(to: store))]
        }
        let results: [Result<Decision, StoreError>] = await batch.members.send(
            mode: batch.mode, one: { (request) async throws(StoreError) in try await write([request])[0] }, many: write)
        return results.map { result in
            let decision: Decision = result.flatMap(\.self)
            return Answer(decision, attempts: decision.attempts)
        }
    }
}
