/// Reads orders and the results of idempotency keys, with one query for all who ask at the same time.
///
/// A caller never joins a query that has already begun, so it sees everything that was committed before its call.
final class OrderReader: Sendable {
    private let orders: SharedRead<ReservationID, Order?>
    private let results: SharedRead<[RequestName], [RequestResult]>

    init(store: any OrderStore, stallTime: Duration) {
        orders = SharedRead(store: store, stallTime: stallTime) { (ids) async throws(StoreError) in
            let found: [ReservationID: Order] = try await store.orders(of: ids)
            return ids.map { found[$0] }
        }
        results = SharedRead(store: store, stallTime: stallTime) { (lists) async throws(StoreError) in
            let found: [RequestResult] = try await store.results(of: lists.flatMap(\.self))
            let byName = Dictionary(found.map { ($0.request.name, $0) }) { first, _ in first }
            return lists.map { names in names.compactMap { byName[$0] } }
        }
    }

    var waitingCount: Int { orders.waitingCount + results.waitingCount }

    /// Returns the order that has this id, whoever its holder is.
    func order(of id: ReservationID) async throws(StoreError) -> Order? { try await orders.read(id) }

    /// See ``OrderStore/results(of:)``.
    func results(of names: [RequestName]) async throws(StoreError) -> [RequestResult] { try await results.read(names) }
}

/// Runs concurrent reads of one kind as one query.
private final class SharedRead<Request: Sendable, Value: Sendable>: Sendable {
    /// Returns a value for each request.
    typealias Query = @Sendable ([Request]) async throws(StoreError) -> [Value]

    private let query: Query
    /// Its answer is `nil` if the caller must read alone.
    private let batcher: Batcher<Int, Request, Result<Value, StoreError>?>?

    init(store: any OrderStore, stallTime: Duration, query: @escaping Query) {
        self.query = query
        // Any other store gets each call in its caller's task, because it may read task-local values.
        guard store is any BatchingStore else {
            batcher = nil
            return
        }
        // With two places, one silent connection delays no other read.
        batcher = Batcher(clock: .of(store)) { _ in
            BatchLimits(places: 2, stallTime: stallTime)
        } work: { _, members, _ in
            do throws(StoreError) {
                return try await query(members.map(\.request)).map { .success($0) }
            } catch {
                // One damaged order must not fail the reads of the others.
                let mayBeOneMembers: Bool = members.count > 1 && error.attempts > 0 && !error.failsEveryRead
                return members.map { _ in mayBeOneMembers ? nil : .failure(error) }
            }
        }
    }

    var waitingCount: Int { batcher?.waitingCount ?? 0 }

    func read(_ request: Request) async throws(StoreError) -> Value {
        if let batcher, let shared = await batcher.submit(request, key: 0) ?? .failure(.cancelledBeforeSending) {
            return try shared.get()
        }
        return try await query([request])[0]
    }
}
