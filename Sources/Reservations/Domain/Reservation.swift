import Reactor

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The unique identifier of a reservation.
///
/// The service generates the id before it calls the store. If the store's response is lost, the service can therefore
/// repeat the request without creating a second reservation.
public struct ReservationID: Hashable, Sendable, Codable, CustomStringConvertible {
    /// The id as a UUID.
    ///
    /// Generated ids are version 7 UUIDs (RFC 9562). They begin with a timestamp, so ids that are created at about the
    /// same time are close together in the database's index.
    public let uuid: UUID

    /// Creates an id from an existing UUID.
    ///
    /// - Parameter uuid: The UUID, which may be of any version.
    public init(_ uuid: UUID) {
        self.uuid = uuid
    }

    /// Parses an id from its text form, or returns `nil` if the text is not a UUID.
    ///
    /// - Parameter text: A UUID with dashes, in upper or lower case, such as the ``description`` of an id.
    public init?(_ text: String) {
        guard let uuid = UUID(uuidString: text) else { return nil }
        self.uuid = uuid
    }

    /// Generates a new id.
    ///
    /// The service generates the ids of its reservations itself, so you need this method mainly in tests.
    ///
    /// - Returns: An id whose UUID consists of the current time and random bits.
    public static func make() -> ReservationID {
        var generator = SystemEntropy()
        return make(at: Date(), using: &generator)
    }

    package static func make(at time: Date, using generator: inout some RandomNumberGenerator) -> ReservationID {
        let milliseconds = UInt64(max(0, time.timeIntervalSince1970 * 1000))
        var bytes = [UInt8](repeating: 0, count: 16)
        for index in 0..<6 { bytes[index] = UInt8(truncatingIfNeeded: milliseconds >> UInt64(8 * (5 - index))) }
        let random = UInt128(generator.next()) << 64 | UInt128(generator.next())
        for index in 6..<16 { bytes[index] = UInt8(truncatingIfNeeded: random >> (8 * (index - 6))) }
        bytes[6] = 0x70 | (bytes[6] & 0x0F)
        bytes[8] = 0x80 | (bytes[8] & 0x3F)
        return ReservationID(bytes: bytes)
    }

    /// The id of the reservation that replaces this one after a late confirmation. It is derived from this id, so a
    /// confirmation that is sent twice sells only once. The mapping is its own inverse.
    package var replacement: ReservationID {
        var bytes = withUnsafeBytes(of: uuid.uuid) { Array($0) }
        for index in 6..<16 { bytes[index] = ~bytes[index] }
        // Restore the original version and variant bits, because the caller's id need not be a version 7 UUID.
        bytes[6] ^= 0xF0
        bytes[8] ^= 0xC0
        return ReservationID(bytes: bytes)
    }

    /// A name that a reservation shares with its ``replacement``. Stored keys contain it, so a late payment is
    /// recognized when it is repeated, whichever of the two ids the call names.
    package var purchase: String { min(description, replacement.description) }

    /// The array has 16 bytes.
    private init(bytes: [UInt8]) {
        uuid = UUID(
            uuid: (
                bytes[0], bytes[1], bytes[2], bytes[3], bytes[4], bytes[5], bytes[6], bytes[7], bytes[8], bytes[9],
                bytes[10], bytes[11], bytes[12], bytes[13], bytes[14], bytes[15]
            ))
    }

    /// The UUID in lower case, with dashes.
    public var description: String {
        // `lowercased()` is slow because it handles all of Unicode. Digits and dashes already have the lower-case bit.
        String(decoding: uuid.uuidString.utf8.map { $0 | 0x20 }, as: UTF8.self)
    }

    /// Decodes an id from a single UUID string.
    public init(from decoder: any Decoder) throws {
        uuid = try decoder.singleValueContainer().decode(UUID.self)
    }

    /// Encodes the id as a single UUID string in lower case.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}

/// Units of one or more buckets that are held for a buyer, or were held or sold earlier.
///
/// ```swift
/// let hold = try await service.reserve([Line(.counted("shirt"))], for: "buyer-7", key: "click-1")
/// print(hold.state, hold.expiresAt)  // held, for five minutes by default
///
/// if case .sold(let sale) = try await service.applyPayment("payment-123", to: hold.id, for: "buyer-7") {
///     print(sale.state)  // confirmed
/// }
/// ```
///
/// A reservation begins as a hold, which lasts until it is confirmed, is cancelled or expires:
///
/// ```
/// held --confirm--> confirmed --return--> returned
/// held --extend, up to the hard deadline--> held
/// held --cancel--> cancelled
/// held --expire--> expired
/// held --change--> replaced
/// confirmed --exchange, or return in part--> replaced
/// ```
///
/// A `Reservation` value is a snapshot. To get the current state, call ``ReservationService/status(_:for:)``.
public struct Reservation: Hashable, Sendable {
    /// The stage of a reservation's life cycle.
    ///
    /// A ``held`` reservation can be confirmed, be cancelled or expire, and a ``confirmed`` one can be returned. Both
    /// can be replaced. The other states are final.
    public enum State: String, Hashable, Sendable, Codable, CaseIterable {
        /// The units are set aside until ``Reservation/expiresAt``.
        case held
        /// The reservation was confirmed, so its units are sold.
        case confirmed
        /// The hold was cancelled before it was confirmed.
        case cancelled
        /// The hold was not confirmed in time.
        case expired
        /// All units were given back after the confirmation.
        case returned
        /// A change, an exchange or a partial return has ended the reservation. The order goes on under
        /// ``Reservation/replacedBy``. No store keeps this state: see ``Reservation/storedState``.
        case replaced
    }

    /// The unique identifier of the reservation.
    public let id: ReservationID
    /// The buyer who owns the reservation, as your application identifies them.
    public let holder: String
    /// The reserved units, with one line for each bucket.
    public let lines: [Line]
    /// The reservation's state at the time when it was read.
    public var state: State {
        replacedBy != nil && (storedState == .cancelled || storedState == .returned) ? .replaced : storedState
    }
    /// The state as a store keeps it. You need it mainly to implement a store.
    ///
    /// It differs from ``state`` only for a replaced reservation, which is stored as `cancelled` if it was a hold, and as
    /// `returned` if it was a sale.
    public let storedState: State
    /// The time at which the hold expires unless it is confirmed or extended first, by the store's clock.
    public let expiresAt: Date
    /// The latest time to which the hold can be extended, by the store's clock.
    public let hardDeadline: Date
    /// The time at which the reservation was created, by the store's clock.
    public let createdAt: Date
    /// The time at which the reservation entered its current state, by the store's clock, or `nil` while it is held.
    public let resolvedAt: Date?
    /// The idempotency key of the reservation's confirmation, such as the id of a payment or an order.
    ///
    /// It is `nil` if the reservation was not confirmed with a key. The reference is kept permanently, and the
    /// reservation that results from a partial return or an exchange inherits it.
    public var reference: String?
    /// The id of the earlier reservation that this one replaced, or `nil` if it replaced none.
    ///
    /// A change, a partial return, an exchange and a late confirmation each create a new reservation in place of the
    /// old one.
    public var replaces: ReservationID?
    /// The id of the reservation that replaced this one, or `nil` if it was not replaced.
    public var replacedBy: ReservationID?

    /// Whether the buyer got this reservation in exchange for the confirmed reservation that it ``replaces``.
    public var isExchange: Bool = false

    /// Whether a partial return or an exchange created this reservation, that is, it was never held and is not a late
    /// confirmation.
    var continuesSale: Bool { replaces != nil && replaces != id.replacement && hardDeadline <= createdAt }

    /// Whether the reservation still occupies its units.
    var isLive: Bool { state == .held || state == .confirmed }

    /// Creates a reservation from stored values. You need this initializer only to implement a store.
    ///
    /// `state` is the ``storedState``. ``reference``, ``replaces`` and ``replacedBy`` start as `nil`, and ``isExchange`` as
    /// `false`. Set them afterwards if they apply.
    public init(
        id: ReservationID, holder: String, lines: [Line], state: State, expiresAt: Date, hardDeadline: Date,
        createdAt: Date, resolvedAt: Date?
    ) {
        self.id = id
        self.holder = holder
        self.lines = lines
        storedState = state
        self.expiresAt = expiresAt
        self.hardDeadline = hardDeadline
        self.createdAt = createdAt
        self.resolvedAt = resolvedAt
    }

    /// Returns the reservation with the state that it has at the given time.
    ///
    /// A hold counts as expired from ``expiresAt`` on, even if the sweeper has not recorded that yet. Stores apply this
    /// rule to every reservation that they return.
    ///
    /// - Parameter now: The time by the store's clock.
    /// - Returns: If the reservation is held and `now` has reached ``expiresAt``, a copy that is expired and whose
    ///   ``resolvedAt`` is the time of expiry. Otherwise, the unchanged reservation.
    public func seen(at now: Date) -> Reservation {
        guard state == .held, expiresAt <= now else { return self }
        return with(.expired, at: expiresAt)
    }

    /// Returns a copy in another state.
    package func with(_ state: State, at time: Date?) -> Reservation {
        Reservation(
            id: id, holder: holder, lines: lines, state: state, expiresAt: expiresAt, hardDeadline: hardDeadline,
            createdAt: createdAt, resolvedAt: time
        ).linked(like: self)
    }

    /// Returns a copy that expires at another time.
    package func held(until time: Date) -> Reservation {
        Reservation(
            id: id, holder: holder, lines: lines, state: storedState, expiresAt: time, hardDeadline: hardDeadline,
            createdAt: createdAt, resolvedAt: resolvedAt
        ).linked(like: self)
    }

    func linked(like other: Reservation) -> Reservation {
        linked(
            reference: other.reference, replaces: other.replaces, replacedBy: other.replacedBy,
            isExchange: other.isExchange)
    }

    package func linked(
        reference: String?, replaces: ReservationID?, replacedBy: ReservationID? = nil, isExchange: Bool = false
    ) -> Reservation {
        var linked = self
        linked.isExchange = isExchange
        linked.reference = reference
        linked.replaces = replaces
        linked.replacedBy = replacedBy
        return linked
    }
}

/// An entry in the ledger, which records one change to one bucket and its cause.
///
/// The ledger is append-only. Read it with ``ReservationService/ledger(ofItem:after:limit:)``.
public struct LedgerEntry: Hashable, Sendable, Codable {
    /// The kind of change that a ledger entry records.
    public enum Kind: String, Hashable, Sendable, Codable, CaseIterable {
        /// The bucket's capacity was changed. Closing or reopening an item also writes such an entry, with a change of
        /// 0.
        case stock
        /// A reservation was created, and its units became held.
        case hold
        /// A hold was confirmed, and its units moved from held to sold.
        case confirm
        /// A hold was cancelled, and its units were released.
        case cancel
        /// A hold expired, and its units were released.
        case expire
        /// A confirmed reservation was returned, and its units became available again.
        case `return`

        /// The step of the life cycle. A reservation has at most one entry for each bucket and phase, so it can be
        /// resolved only once.
        package var phase: Int {
            switch self {
            case .stock: 0
            case .hold: 1
            case .confirm, .cancel, .expire: 2
            case .return: 3
            }
        }
    }

    /// The entry's sequence number, which is greater for entries that were written later.
    ///
    /// On PostgreSQL, an entry may take effect and become visible after one with a greater number. See
    /// ``ReservationService/ledger(ofItem:after:limit:)``.
    public let sequence: Int64
    /// The bucket that was changed.
    public let bucket: Bucket
    /// The reservation that caused the change, or `nil` for an entry of the kind ``Kind/stock``.
    public let reservation: ReservationID?
    /// The kind of change that this entry records.
    public let kind: Kind
    /// The number of units added to the bucket's capacity, which is negative if units were removed.
    public let capacityDelta: Int
    /// The number of units added to the bucket's held count, which is negative if units were released or sold.
    public let heldDelta: Int
    /// The number of units added to the bucket's sold count, which is negative if units were returned.
    public let soldDelta: Int
    /// The fencing token under which the entry was written, or 0 if it was written without a distributed lock.
    public let fence: Int64
    /// Who made the change: the holder, `sweeper` for an expiry, or the actor of a stock change or an operator's call.
    public let actor: String
    /// The time of the change, by the store's clock.
    public let at: Date

    /// Creates an entry from stored values. You need this initializer only to implement a store.
    public init(
        sequence: Int64, bucket: Bucket, reservation: ReservationID?, kind: Kind, capacityDelta: Int, heldDelta: Int,
        soldDelta: Int, fence: Int64, actor: String, at: Date
    ) {
        self.sequence = sequence
        self.bucket = bucket
        self.reservation = reservation
        self.kind = kind
        self.capacityDelta = capacityDelta
        self.heldDelta = heldDelta
        self.soldDelta = soldDelta
        self.fence = fence
        self.actor = actor
        self.at = at
    }
}
