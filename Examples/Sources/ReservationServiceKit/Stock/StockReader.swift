import RedislockKit
import Reservations

/// The sums over an item's buckets.
struct StockTotals: Sendable {
    private(set) var buckets = 0
    private(set) var capacity = 0
    private(set) var held = 0
    private(set) var sold = 0
    /// The sum of the buckets' versions, which increases with every change.
    private(set) var version: Int64 = 0

    init(_ states: [BucketState]) {
        buckets = states.count
        for state in states {
            capacity += state.capacity
            held += state.held
            sold += state.sold
            version += state.version
        }
    }

    var members: [(String, JSON?)] {
        [
            ("capacity", .int(capacity)), ("held", .int(held)), ("sold", .int(sold)),
            ("available", .int(capacity - held - sold)), ("version", .int(version)),
        ]
    }
}

/// Reads the stock of the catalogue's items. Concurrent requests share one read of the store.
final class StockReader: Sendable {
    /// Up to this many buckets are read afresh on every request. Larger results are cached briefly.
    static let fewBuckets = 5_000

    private let offer: Offer
    private let items = OutlinedMutex<[String: SharedReading<[BucketState]>]>([:])
    private let sums = OutlinedMutex<[String: SharedReading<StockTotals>]>([:])
    private let all: SharedReading<[String: StockTotals]>

    init(offer: Offer) {
        self.offer = offer
        all = SharedReading(
            keeps: { totals in totals.values.reduce(0) { $0 + $1.buckets } > Self.fewBuckets },
            read: { try await Self.totals(of: offer.catalogue.items, in: offer) })
    }

    /// The current state of an item's buckets.
    func states(of id: String) async throws -> [BucketState] {
        let reading = items.withLock { [offer] items in
            let reading = items[id] ?? SharedReading(read: { try await Self.states(of: id, in: offer) })
            items[id] = reading
            return reading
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
        var totals = try await Self.totals(of: items.filter { $0.kind == .counted }, in: offer)
        for item in items where item.kind != .counted { totals[item.id] = try await sum(of: item.id).paced() }
        return items.map {
            ItemSnapshot(item: $0, strategy: offer.strategy(of: $0), totals: totals[$0.id] ?? StockTotals([]))
        }
    }

    private func sum(of id: String) -> SharedReading<StockTotals> {
        sums.withLock { [offer] sums in
            let reading =
                sums[id]
                ?? SharedReading(
                    keeps: { $0.buckets > Self.fewBuckets },
                    read: { StockTotals(try await Self.states(of: id, in: offer)) })
            sums[id] = reading
            return reading
        }
    }

    private static func states(of id: String, in offer: Offer) async throws -> [BucketState] {
        let states = try await offer.service.allBuckets(of: id)
        guard let item = offer.catalogue.item(id), !item.isDemo else { return states }
        // The demo may have left buckets of another kind under this id.
        return states.filter { $0.bucket.kind == item.kind }
    }

    private static func totals(of items: [Catalogue.Item], in offer: Offer) async throws -> [String: StockTotals] {
        var totals: [String: StockTotals] = [:]
        var counted: [Bucket] = []
        for item in items {
            if item.kind == .counted, !item.isDemo {
                counted.append(.counted(item.id))
            } else {
                totals[item.id] = StockTotals(try await states(of: item.id, in: offer))
            }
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
