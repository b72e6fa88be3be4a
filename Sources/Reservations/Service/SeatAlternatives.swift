import Reactor

/// Finds free seats near those that are taken. Callers who ask about one item at the same time share their reads.
final class SeatAlternatives: Sendable {
    /// How many free seats are offered.
    private static let maximum = 5
    /// How many neighbours of a seat are looked at, on either side.
    private static let reach = 100
    /// An item with at least this many buckets is never read as a whole, and only callers who want the same seat share
    /// a read.
    private static let largeItem = 10_000

    private let batcher: Batcher<Bucket, Bucket, Result<[Bucket], StoreError>>
    private let largeItems: LargeItems = LargeItems()

    private final class LargeItems: Sendable {
        let names: OutlinedMutex<Set<Bucket>> = OutlinedMutex([])
    }

    init(store: any ReservationStore, stallTime: Duration) {
        let nearby = (store as? any SeatingStore).map { NearbySeats(store: $0) }
        batcher = Batcher(clock: .of(store)) { _ in
            BatchLimits(stallTime: stallTime)
        } work: { [largeItems] _, members, _ in
            await members.read { (seats) async throws(StoreError) in
                let located = try await nearby?.free(near: Set(seats), of: seats[0].item) ?? [:]
                let others = try await Self.freeNeighbours(
                    of: seats.filter { located[$0] == nil }, in: store, largeItems)
                return seats.map { located[$0] ?? others[$0] ?? [] }
            }
        }
    }

    /// Returns free seats near the first taken one. If the store fails, it returns none, because a refusal is valid
    /// without them.
    ///
    /// - Parameter asked: the buckets of the request, which are not offered again.
    func find(for shortages: [Shortage], asked: [Bucket]) async -> [Bucket] {
        guard let wanted = shortages.first?.bucket,
            shortages.allSatisfy({ $0.bucket.kind == .seat && $0.restriction == nil })
        else { return [] }
        let item = Bucket.counted(wanted.item)
        let key = largeItems.names.withLock { $0.contains(item) } ? wanted : item
        let answer = await batcher.submit(wanted, key: key)
        guard let free = try? answer?.get(), !free.isEmpty else { return [] }
        let asked = Set(asked + shortages.map(\.bucket))
        return Array(free.filter { !asked.contains($0) }.prefix(Self.maximum))
    }

    /// Finds each seat's free neighbours by their labels, nearest first. It reads the whole item at once if that has
    /// fewer buckets than the seats' neighbourhoods together.
    private static func freeNeighbours(of seats: [Bucket], in store: any ReservationStore, _ largeItems: LargeItems)
        async throws(StoreError) -> [Bucket: [Bucket]]
    {
        let distinct = Set(seats)
        let limit = min(distinct.count * 2 * Self.reach, Self.largeItem)
        var all = distinct.count > 1 ? try await store.states(ofItem: seats[0].item, after: nil, limit: limit) : []
        if all.count == Self.largeItem { largeItems.names.withLock { _ = $0.insert(.counted(seats[0].item)) } }
        if all.count == limit { all = [] }
        all.removeAll { $0.bucket.kind != .seat }
        var free: [Bucket: [Bucket]] = [:]
        for index in all.indices where distinct.contains(all[index].bucket) {
            let neighbours = all[max(index - Self.reach, 0)..<min(index + Self.reach + 1, all.count)]
            free[all[index].bucket] = neighbours.filter { $0.available > 0 }.map(\.bucket)
        }
        for seat in distinct where free[seat] == nil {
            free[seat] = try await store.neighbours(of: seat, limit: Self.reach).filter { $0.available > 0 }.map(
                \.bucket)
        }
        for (seat, neighbours) in free {
            let place = SeatPlace(seat.label)
            free[seat] = neighbours.map { (SeatPlace($0.label).distance(to: place), $0) }.sorted(by: <).map(\.1)
        }
        return free
    }
}

/// A seat's label, taken apart: `Block 2-14` is number 14 in row `Block 2-`.
struct SeatPlace {
    let row: Substring
    let number: Int?

    init(_ label: String) {
        let digits = label.reversed().prefix(9).prefix { $0.isASCII && $0.isNumber }.count
        row = label.dropLast(digits)
        number = Int(label.suffix(digits))
    }

    /// Returns the difference between the seats' numbers, or `Int.max` unless both are numbered seats of the same row.
    func distance(to other: SeatPlace) -> Int {
        guard row == other.row, let number, let wanted = other.number else { return .max }
        return abs(number - wanted)
    }
}
