/// The protocol that authors of stores implement to support changes, searches, the feed and erasure.
///
/// Applications use these features through ``Orders``, ``EventFeed`` and ``ReservationService/eraseHolder(_:)``. All
/// guarantees of ``ReservationStore`` apply to the methods of this protocol, too. In addition, a conforming store must
/// follow two rules:
///
/// - It stores the ``Resolution/reference`` of a confirmation with the reservation. Whenever a confirmation with that
///   reference arrives again, however late, the store returns ``ResolutionOutcome/repeated(_:)``.
/// - It returns ``ResolutionOutcome/conflict(_:)`` for an attempt to cancel or return a reservation that a change, a
///   partial return or an exchange has replaced.
public protocol OrderStore: ReservationStore {
    /// Replaces a reservation with a new, linked one in one transaction, or changes nothing.
    ///
    /// To change a hold, the store cancels it, and gives the new hold the same expiry time and hard deadline. For a
    /// partial return, the store returns the confirmed reservation, and confirms the new one at once with the same
    /// reference. A partial return that asks for more units of any bucket is a conflict.
    ///
    /// - Parameter replacement: the reservation to replace, and the id and lines of the new one.
    /// - Returns: ``ResolutionOutcome/done(_:)`` with the new reservation, or the reason why nothing was changed.
    ///   Shortages count only the units that are requested in addition to the old ones.
    func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome

    /// Replaces a confirmed reservation with one that may have other units, in one transaction.
    ///
    /// The method works like ``replace(_:)`` with ``Replacement/isReturn``, except that the new reservation may have
    /// additional units. The store must set its ``Reservation/isExchange``.
    ///
    /// - Parameter replacement: the reservation to replace, and the id and lines of the new one.
    /// - Returns: ``ResolutionOutcome/done(_:)`` with the new reservation, or the reason why nothing was changed.
    func exchange(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome

    /// Reads a page of the reservations that match a query.
    ///
    /// - Parameters:
    ///   - query: the conditions that a reservation must meet. Its state is a ``Reservation/state``, so `replaced` matches
    ///     the cancelled and returned rows that have a successor, and those two states do not.
    ///   - last: the id below which the page begins, or `nil` to begin with the greatest id.
    ///   - limit: the maximum number of reservations to return.
    /// - Returns: the matching reservations whose ids are less than `last`, in descending order of their ids.
    func reservations(
        matching query: ReservationQuery, after last: ReservationID?, limit: Int
    ) async throws(StoreError) -> [Reservation]

    /// Reads a page of the events that follow a cursor.
    ///
    /// The page must be final: no other event may ever appear between `cursor` and the page's ``EventPage/cursor``.
    ///
    /// - Parameters:
    ///   - cursor: the number after which the page begins.
    ///   - limit: the maximum number of events to return.
    /// - Returns: the events, oldest first. If the store has not reached `cursor`, the page's cursor must be less than
    ///   `cursor`.
    func events(after cursor: Int64, limit: Int) async throws(StoreError) -> EventPage

    /// Replaces a holder with a pseudonym, unless the holder has a live hold or a waiting request.
    ///
    /// The store changes the holder of the reservations, and the actor of their ledger entries where that is the
    /// holder. It deletes the holder's idempotency keys, except that the keys of partial returns and exchanges pass to
    /// the pseudonym, because an operator may repeat those requests.
    ///
    /// Any other call for this holder must take effect entirely before or entirely after this one.
    ///
    /// - Parameters:
    ///   - holder: the id to remove.
    ///   - pseudonym: the name that replaces it. The service passes the same one when it retries after a lost response.
    /// - Returns: the number of reservations that have the pseudonym, or the numbers of holds and requests that prevent
    ///   the erasure.
    func erase(holder: String, pseudonym: String) async throws(StoreError) -> ErasureOutcome
}

/// A request to replace a reservation with one that has different lines, which only authors of stores need.
///
/// The service passes it to an ``OrderStore`` for a change, a partial return or an exchange.
public struct Replacement: Sendable, Hashable {
    /// The id of the reservation to replace.
    public let id: ReservationID
    /// The holder who must own that reservation. Otherwise the store returns ``ResolutionOutcome/notFound``.
    public let holder: String
    /// Whether the old reservation must be confirmed (`true`) or held (`false`).
    ///
    /// Any other state is a conflict. This keeps a change of the cart that arrives after the payment from returning
    /// sold units.
    public let isReturn: Bool
    /// The id that the store must give to the new reservation.
    public let successor: ReservationID
    /// All lines of the new reservation.
    public let cart: Cart
    /// The actor that the store records in the ledger.
    public let actor: String
    /// The idempotency key, which the store must write in the same transaction as the replacement.
    public let request: RequestKey

    /// Creates a replacement for a test of a store. In an application, the service creates these values.
    ///
    /// - Parameters:
    ///   - id: the id of the reservation to replace.
    ///   - holder: the holder who must own that reservation.
    ///   - isReturn: whether the old reservation must be confirmed (`true`) or held (`false`).
    ///   - successor: the id of the new reservation.
    ///   - cart: all lines of the new reservation.
    ///   - actor: the actor for the ledger.
    ///   - request: the idempotency key.
    public init(
        id: ReservationID, holder: String, isReturn: Bool, successor: ReservationID, cart: Cart, actor: String,
        request: RequestKey
    ) {
        self.id = id
        self.holder = holder
        self.isReturn = isReturn
        self.successor = successor
        self.cart = cart
        self.actor = actor
        self.request = request
    }
}

/// The conditions of a search with ``Orders/find(_:after:limit:)``.
///
/// ```swift
/// let page = try await service.orders.find(ReservationQuery(holder: "buyer-7", state: .confirmed))
/// ```
///
/// A reservation matches if it meets all conditions that are not `nil`. Texts are compared byte for byte.
public struct ReservationQuery: Sendable, Hashable {
    /// The holder who owns the reservation, or `nil` for any holder.
    public var holder: String?
    /// The current state of the reservation, or `nil` for any state.
    public var state: Reservation.State?
    /// An item that at least one line of the reservation has, or `nil` for any item.
    public var item: String?
    /// The ``Reservation/reference`` of the reservation, such as a payment's id, or `nil` for any reference or none.
    public var reference: String?

    /// Creates a query. Without arguments, it matches all reservations.
    ///
    /// - Parameters:
    ///   - holder: the holder who owns the reservation, or `nil` for any holder.
    ///   - state: the current state of the reservation, or `nil` for any state.
    ///   - item: an item that the reservation contains, or `nil` for any item.
    ///   - reference: the idempotency key of the reservation's confirmation, or `nil` for any reference or none.
    public init(holder: String? = nil, state: Reservation.State? = nil, item: String? = nil, reference: String? = nil) {
        self.holder = holder
        self.state = state
        self.item = item
        self.reference = reference
    }

    func matches(_ reservation: Reservation) -> Bool {
        if let state, reservation.state != state { return false }
        if let item, reservation.lines.units(of: item) == 0 { return false }
        if let reference, reservation.reference?.hasSameBytes(as: reference) != true { return false }
        return reservation.belongs(to: holder)
    }
}
