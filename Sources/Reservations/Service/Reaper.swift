/// Ends the expired holds that are in a request's way, so that it need not wait for the sweeper.
struct Reaper: Sendable {
    private static let maximumTransactions = 20

    /// The members of a batch find the same holds in their way, and share the work.
    private let batcher: Batcher<[Bucket], Void, Void>

    init(store: any ReservationStore, telemetry: Telemetry, stallTime: Duration) {
        batcher = Batcher { _ in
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

    /// Stops at an error of the store: the request's next attempt finds out what is wrong.
    func reap(_ buckets: [Bucket]) async {
        await batcher.submit((), key: buckets)
    }
}
