#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The rows of a store as one transaction sees them, which nobody else changes meanwhile. Reads and writes; ``Rules`` and
/// ``LineRules`` decide.
package protocol StoreTransaction: AnyObject {
    /// One time for all that it does.
    var now: Date { get }
    /// As exactly as the store keeps times.
    func time(after duration: Duration) -> Date

    func state(of bucket: Bucket) throws -> BucketState?
    func states(ofItem item: String, after last: Bucket?, limit: Int) throws -> [BucketState]
    /// Changes the counters, all or none; makes a bucket that is not there.
    func apply(_ moves: [Move], fence: Int64) throws
    /// Adds to the ledger.
    func enter(_ moves: [Move], of reservation: ReservationID?, actor: String, fence: Int64) throws

    func restrictions(of item: String) throws -> Restrictions
    func terms(of item: String) throws -> ItemTerms?
    func seats(ofItem item: String) throws -> [Seat]
    /// Writes the locations of these seats, and gives their items a new version of the layout.
    func write(locationsOf levels: [StockLevel]) throws
    func write(_ terms: ItemTerms) throws
    func write(isClosed: Bool, item: String) throws
    /// Sold, or in live holds.
    func units(of item: String, holder: String) throws -> Int

    /// As it is written: a hold whose time is up may still be `held`.
    func stored(_ id: ReservationID) throws -> Reservation?
    func insert(_ reservation: Reservation) throws
    /// Writes its new state and links, or, if it is still held, its new end.
    func update(_ reservation: Reservation) throws
    func liveHolds(of holder: String) throws -> Int
    func holds(on bucket: BucketState, of holder: String) throws -> Holds
    /// Holds whose time is up, the oldest first: on these buckets, or on all.
    func due(_ buckets: [Bucket]?, limit: Int) throws -> [ReservationID]
    /// Writes what ``OrderStore/erase(holder:pseudonym:)`` describes. Returns how many reservations the pseudonym has.
    func rename(holder: String, to pseudonym: String) throws -> Int

    func request(_ name: RequestName) throws -> RequestRow?
    func write(_ request: RequestRow) throws
    func partition(_ number: Int) throws -> PartitionRow?
    func write(_ partition: PartitionRow, as number: Int) throws
    /// How many wait at most. Need be exact only if the newcomers would exceed the limit.
    func waiting(in partition: Int, newcomers: Int, limit: Int) throws -> Int
    func waiting(of caller: String) throws -> Int
}

extension StoreTransaction {
    /// As it counts now.
    package func reservation(_ id: ReservationID, holder: String?) throws -> Reservation? {
        guard let found = try stored(id), found.belongs(to: holder) else { return nil }
        return found.seen(at: now)
    }

    /// See ``BatchingStore/buckets(of:)``.
    package func buckets(of ids: [ReservationID]) throws -> [[Bucket]] {
        try ids.map { try stored($0)?.lines.map(\.bucket) ?? [] }
    }

    func post(_ moves: [Move], of reservation: ReservationID?, actor: String) throws {
        try apply(moves, fence: 0)
        try enter(moves, of: reservation, actor: actor, fence: 0)
    }

    /// One that another row names.
    package func existing(_ id: ReservationID) throws -> Reservation {
        guard let found = try stored(id) else { throw StoreError.danglingAnswer }
        return found
    }
}

/// The terms of an item that can refuse a claim.
package struct Restrictions {
    package let isClosed: Bool
    package let limit: Int?
    package let window: SaleWindow

    package init(isClosed: Bool = false, limit: Int? = nil, window: SaleWindow = SaleWindow()) {
        self.isClosed = isClosed
        self.limit = limit
        self.window = window
    }
}

/// What a transaction does to one bucket: one entry of the ledger.
package struct Move {
    package let bucket: Bucket
    package let kind: LedgerEntry.Kind
    package var capacity = 0
    package var held = 0
    package var sold = 0
}

extension Move {
    /// For a line whose reservation comes to this state.
    init(_ line: Line, to state: Reservation.State) {
        let (bucket, quantity) = (line.bucket, line.quantity)
        switch state {
        case .held: self.init(bucket: bucket, kind: .hold, held: quantity)
        case .confirmed: self.init(bucket: bucket, kind: .confirm, held: -quantity, sold: quantity)
        case .cancelled: self.init(bucket: bucket, kind: .cancel, held: -quantity)
        case .expired: self.init(bucket: bucket, kind: .expire, held: -quantity)
        case .returned: self.init(bucket: bucket, kind: .return, sold: -quantity)
        }
    }
}

/// The live holds on a bucket, as one holder is told.
package struct Holds {
    package var own = 0
    package var others = 0
    /// When the first of the others' ends.
    package var release: Date?

    package init(own: Int = 0, others: Int = 0, release: Date? = nil) {
        (self.own, self.others, self.release) = (own, others, release)
    }
}

/// A request that had an effect, or was in a line.
package struct RequestRow: Sendable {
    package enum State: Sendable, Equatable {
        case reservation(ReservationID)
        case bucket(Bucket)
        case queued
        /// These had no effect: the request may be made again.
        case refused(ClaimOutcome)
        case withdrawn, skipped, failed
    }

    package let key: RequestKey
    package var state: State
    /// Since when it has its state.
    package var since: Date
    /// Where it was last in a line.
    package var place: (partition: Int, number: Int64)?
    /// While it is queued or refused.
    package var claim: StoredClaim?
    /// See ``Claim/asker``.
    package var asker: Int64 = 0

    package init(_ key: RequestKey, _ state: State, since: Date) {
        (self.key, self.state, self.since) = (key, state, since)
    }
}

/// How far a line has come.
package struct PartitionRow: Sendable {
    package var token: Int64 = 0
    package var position = QueuePosition.start.description
    package var served: Int64 = 0
    package var accepted: Int64 = 0

    package init() {}
}

extension StoreError {
    package static var danglingAnswer: StoreError {
        StoreError(.failed, "The store's data is inconsistent: a record refers to missing or unreadable data.")
    }
}
