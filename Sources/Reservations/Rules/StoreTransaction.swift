#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The rows of a store as one transaction sees them, isolated from other writers. It only reads and writes, while
/// ``Rules`` and ``LineRules`` make the decisions.
package protocol StoreTransaction: AnyObject {
    /// The transaction's time, which stays the same while it runs.
    var now: Date { get }
    /// Returns `now` plus a duration, at the precision with which the store keeps times.
    func time(after duration: Duration) -> Date

    func state(of bucket: Bucket) throws -> BucketState?
    func states(ofItem item: String, after last: Bucket?, limit: Int) throws -> [BucketState]
    /// Changes the counters for all moves or for none, and creates any bucket that does not exist.
    func apply(_ moves: [Move], fence: Int64) throws
    /// Appends a ledger entry for each move.
    func enter(_ moves: [Move], of reservation: ReservationID?, actor: String, fence: Int64) throws

    func restrictions(of item: String) throws -> Restrictions
    func terms(of item: String) throws -> ItemTerms?
    func seats(ofItem item: String) throws -> [Seat]
    /// Writes the locations of these seats, and gives their items a new version of the layout.
    func write(locationsOf levels: [StockLevel]) throws
    func write(_ terms: ItemTerms) throws
    func write(isClosed: Bool, item: String) throws
    /// Returns how many units of an item the holder has bought or has in live holds.
    func units(of item: String, holder: String) throws -> Int

    /// Returns the reservation as it was written, so an expired hold may still have the state `held`.
    func stored(_ id: ReservationID) throws -> Reservation?
    func link(of id: ReservationID) throws -> ReservationLink?
    /// Returns the time of the reservation's confirmation in the ledger. A return overwrites its `resolvedAt`.
    func confirmationTime(of id: ReservationID) throws -> Date?
    func insert(_ reservation: Reservation) throws
    /// Writes the reservation's new state and links or, if it is still held, its new expiry.
    func update(_ reservation: Reservation) throws
    func liveHolds(of holder: String) throws -> Int
    func holds(on bucket: BucketState, of holder: String) throws -> Holds
    /// Returns the holds that are past their expiry, oldest first. If `buckets` is `nil`, all buckets are searched.
    func due(_ buckets: [Bucket]?, limit: Int) throws -> [ReservationID]
    /// Writes what ``OrderStore/erase(holder:pseudonym:)`` describes. Returns how many reservations the pseudonym has.
    func rename(holder: String, to pseudonym: String) throws -> Int

    func isRefused(_ payment: String, for purchase: String) throws -> Bool
    func refuse(_ payment: String, for purchase: String) throws

    func request(_ name: RequestName) throws -> RequestRow?
    func write(_ request: RequestRow) throws
    func partition(_ number: Int) throws -> PartitionRow?
    func write(_ partition: PartitionRow, as number: Int) throws
    /// Returns an upper bound on the number of waiting requests. It must be exact only if the newcomers would exceed
    /// the limit.
    func waiting(in partition: Int, newcomers: Int, limit: Int) throws -> Int
    func waiting(of caller: String) throws -> Int
}

extension StoreTransaction {
    /// Returns the holder's reservation as of `now`, so a hold past its expiry has the state `expired`.
    package func reservation(_ id: ReservationID, holder: String?) throws -> Reservation? {
        guard let found = try stored(id), found.belongs(to: holder) else { return nil }
        return found.seen(at: now)
    }

    /// See ``BatchingStore/buckets(of:for:)``.
    package func buckets(of ids: [ReservationID]) throws -> [[Bucket]] {
        try ids.map { try stored($0)?.lines.map(\.bucket) ?? [] }
    }

    /// Applies the moves to the counters and records them in the ledger.
    func post(_ moves: [Move], of reservation: ReservationID?, actor: String, fence: Int64 = 0) throws {
        try apply(moves, fence: fence)
        try enter(moves, of: reservation, actor: actor, fence: fence)
    }

    /// Returns a reservation to which another row refers, and throws if it is missing.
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
    /// Creates the move for one line of a reservation that enters this state.
    init(_ line: Line, to state: Reservation.State) {
        let bucket = line.bucket
        let quantity = line.quantity
        switch state {
        case .held: self.init(bucket: bucket, kind: .hold, held: quantity)
        case .confirmed: self.init(bucket: bucket, kind: .confirm, held: -quantity, sold: quantity)
        case .cancelled: self.init(bucket: bucket, kind: .cancel, held: -quantity)
        case .expired: self.init(bucket: bucket, kind: .expire, held: -quantity)
        case .returned: self.init(bucket: bucket, kind: .return, sold: -quantity)
        case .replaced: preconditionFailure("No reservation is stored as replaced.")
        }
    }
}

/// The units in a bucket's live holds, split between one holder and all others.
package struct Holds {
    package var own = 0
    package var others = 0
    /// When the first hold of another holder expires.
    package var release: Date?

    package init(own: Int = 0, others: Int = 0, release: Date? = nil) {
        self.own = own
        self.others = others
        self.release = release
    }
}

/// The record of a request that had an effect or was queued in a waiting line.
package struct RequestRow: Sendable {
    package enum State: Sendable, Equatable {
        case reservation(ReservationID)
        case bucket(Bucket)
        case queued
        /// In this state and the following ones, the request had no effect and may be sent again.
        case refused(ClaimOutcome)
        case withdrawn, skipped, failed
    }

    package let key: RequestKey
    package var state: State
    /// When the request entered its current state.
    package var since: Date
    /// The request's most recent place in a waiting line.
    package var place: (partition: Int, number: Int64)?
    /// The claim, which is kept while the request is queued or refused.
    package var claim: StoredClaim?
    /// See ``Claim/asker``.
    package var asker: Int64 = 0

    package init(_ key: RequestKey, _ state: State, since: Date) {
        self.key = key
        self.state = state
        self.since = since
    }
}

/// The fencing token and the progress of one partition.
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
