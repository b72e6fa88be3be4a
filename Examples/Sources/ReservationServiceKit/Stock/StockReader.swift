import RedislockKit
@_spi(ReservationService) import Reservations

/// The sums over an item's buckets.
struct StockTotals: Sendable {
    private(set) var buckets = 0
    private(set) var capacity = 0
    private(set) var held = 0
    private(set) var sold = 0
    private(set) var available: Int = 0
    /// The sum of the buckets' versions, which increases with every change.
    private(set) var version: Int64 = 0

    init(_ states: [BucketState]) {
        for state in states { add(state) }
    }

    mutating func add(_ state: BucketState) {
        buckets += 1
        capacity += state.capacity
        held += state.held
        sold += state.sold
        available += state.available
        version += state.version
    }

    var members: [(String, JSON?)] {
        [
            ("capacity", .int(capacity)), ("held", .int(held)), ("sold", .int(sold)),
            ("available", .int(available)), ("version", .int(version)),
        ]
    }
}

/// Reads the stock of the catalogue's items. Concurrent requests share one read of the store.
final class StockReader: Sendable {
    /// Up to this many buckets are read afresh on every request. Larger results are cached briefly.
    static let fewBuckets = 5_000

    private let offer: Offer
    private let items = OutlinedMutex<[[String]: (reading: SharedReading<[[BucketState]]>, callers: Int)]>([:])
    /// The totals of the items that have turned out to be large.
    private let sums = OutlinedMutex<[String: SharedReading<StockTotals>]>([:])
    private let all: SharedReading<[String: StockTotals]>

    init(offer: Offer) {
        self.offer = offer
        all = SharedReading(
            keeps: { totals in totals.values.reduce(0) { $0 + $1.buckets } > Self.fewBuckets },
            read: { try await Self.totals(of: offer.catalogue.items, in: offer) })
    }

    /// The current state of an item's buckets.
    func states(of id: String) async throws -> [BucketState] { try await states(of: [id])[0] }

    /// The current buckets of each item, in the order of `ids`.
    func states(of ids: [String]) async throws -> [[BucketState]] {
        let reading: SharedReading<[[BucketState]]> = items.withLock { items in
            let entry = items[ids] ?? (makeReading(of: ids), 0)
            items[ids] = (entry.reading, entry.callers + 1)
            return entry.reading
        }
        defer {
            items.withLock { items in
                items[ids]?.callers -= 1
                // There are too many possible lists to keep them all.
                if ids.count > 1, items[ids]?.callers == 0 { items[ids] = nil }
            }
        }
        return try await reading.fresh()
    }

    /// In a large shop, the totals may be slightly stale.
    func snapshots(of items: [Catalogue.Item]) async throws -> [ItemSnapshot] {
        var totals = try await all.paced()
        if items.contains(where: { totals[$0.id] == nil }) { totals = try await all.fresh() }
        return items.map {
            ItemSnapshot(item: $0, strategy: offer.strategy(of: $0), totals: totals[$0.id] ?? StockTotals([]))
        }
    }

    /// Reads only these items, however many the shop has. The totals of a large hall may be slightly stale.
    func snapshots(ofFew items: [Catalogue.Item]) async throws -> [ItemSnapshot] {
        let large: [String: SharedReading<StockTotals>] = sums.withLock { $0 }
        var totals = try await Self.totals(of: items.filter { $0.kind == .counted }, in: offer)
        let small: [String] = items.filter { $0.kind != .counted && large[$0.id] == nil }.map(\.id)
        for (id, states) in zip(small, try await states(of: small)) { totals[id] = StockTotals(states) }
        for item in items {
            if let reading = large[item.id] { totals[item.id] = try await reading.paced() }
        }
        return items.map {
            ItemSnapshot(item: $0, strategy: offer.strategy(of: $0), totals: totals[$0.id] ?? StockTotals([]))
        }
    }

    private func makeReading(of ids: [String]) -> SharedReading<[[BucketState]]> {
        SharedReading(read: { [offer, weak self] in
            let states: [[BucketState]] = try await StockReader.states(of: ids, in: offer)
            for (id, buckets) in zip(ids, states) where buckets.count > StockReader.fewBuckets {
                self?.cacheTotals(of: id)
            }
            return states
        })
    }

    private func cacheTotals(of id: String) {
        let reading: SharedReading<StockTotals> = SharedReading(
            keeps: { _ in true }, read: { [offer] in StockTotals(try await Self.states(of: [id], in: offer)[0]) })
        sums.withLock { $0[id] = $0[id] ?? reading }
    }

    private static func states(of ids: [String], in offer: Offer) async throws -> [[BucketState]] {
        zip(ids, try await BulkReader(offer.service).states(ofItems: ids)).map { id, states in
            let item: Catalogue.Item? = offer.catalogue.item(id)
            return states.filter { belongs($0, to: item) }
        }
    }

    /// The demo may have left buckets of another kind under the id of an imported item.
    private static func belongs(_ state: BucketState, to item: Catalogue.Item?) -> Bool {
        item.map { $0.isDemo || $0.kind == state.bucket.kind } ?? true
    }

    private static func totals(of items: [Catalogue.Item], in offer: Offer) async throws -> [String: StockTotals] {
        var counted: [Bucket] = []
        var others: [String: Catalogue.Item] = [:]
        for item in items {
            if item.kind == .counted, !item.isDemo {
                counted.append(.counted(item.id))
            } else {
                others[item.id] = item
            }
        }
        var totals: [String: StockTotals] = others.mapValues { _ in StockTotals([]) }
        try await BulkReader(offer.service).forEachState(ofItems: Array(others.keys)) { state in
            if belongs(state, to: others[state.bucket.item]) { totals[state.bucket.item]?.add(state) }
        }
        // Read counted items in batches, because there may be thousands, each with one bucket.
        for start in stride(from: 0, to: counted.count, by: 500) {
            for state in try await offer.store.states(of: Array(counted[start...].prefix(500))) {
                totals[state.bucket.item] = StockTotals([state])
            }
        }
        return totals
    }
}
