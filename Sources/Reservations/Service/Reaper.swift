/// Ends the expired holds that are in a request's way, so that it need not wait for the sweeper.
struct Reaper: Sendable {
    private static let maximumTransactions = 20

    /// The members of a batch are blocked by the same expired holds, so they share the work of ending them.
    private let batcher: Batcher<[Bucket], Void, Void>

    init(store: any ReservationStore, telemetry: Telemetry, stallTime: Duration) {
        batcher = Batcher(clock: .of(store)) { _ in
            BatchLimits(stallTime: stallTime)
        } work: { buckets, members, _ in
            for _ in 0..<Self.maximumTransactions {
                guard let ended = try? await store.expire(buckets, limit: Sweeper.batchSize) else { break }
                telemetry.expired(ended.count)
                if ended.count < Sweeper.batchSize { break }
            }
            return members.map { _ in () }
        }
    }

    /// Ends the expired holds on these buckets. It stops silently at a store error, which the request's next attempt
    /// will report.
    func reap(_ buckets: [Bucket]) async {
        await batcher.submit((), key: buckets)
    }
}
