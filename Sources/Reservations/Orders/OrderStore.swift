/// The protocol that authors of stores implement to support orders, searches, the feed and erasure.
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
    /// Without a ``Replacement/successor``, the store creates no reservation. If there are no lines, it cancels or returns
    /// the old one. Otherwise the lines are unchanged, and it only checks the state and writes the keys.
    ///
    /// A store may check ``Replacement/fencingToken``, and refuse a stale one with ``StoreError/staleFence(_:seen:)``.
    ///
    /// - Parameter replacement: the reservation to replace, and the id and lines of the new one.
    /// - Returns: ``ResolutionOutcome/done(_:)`` with the order's latest reservation, or the reason why nothing was
    ///   changed. Shortages count only the units that are requested in addition to the old ones.
    func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome

    /// Replaces a confirmed reservation with one that may have other units, in one transaction.
    ///
    /// The method works like ``replace(_:)`` with ``Replacement/isReturn``, except that the new reservation may have
    /// additional units. The store must set its ``Reservation/isExchange``.
    ///
    /// - Parameter replacement: the reservation to replace, and the id and lines of the new one.
    /// - Returns: ``ResolutionOutcome/done(_:)`` with the new reservation, or the reason why nothing was changed.
    func exchange(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome

    /// Reads the orders to which these reservations belong, in one snapshot.
    ///
    /// Follow ``Reservation/replaces`` and ``Reservation/replacedBy``, once for each order however many of its ids are
    /// given. ``Order/paidAt`` is the time of the purchase's confirmation in the ledger.
    ///
    /// - Parameter ids: the ids of reservations of any holders.
    /// - Returns: the order for each of the ids that exists.
    func orders(of ids: [ReservationID]) async throws(StoreError) -> [ReservationID: Order]

    /// Reads the stored requests with these names whose result is a reservation.
    ///
    /// The caller may refund, so return only what a crash or a failover cannot undo.
    ///
    /// - Parameter names: the callers and idempotency keys to look up.
    /// - Returns: the results that exist, in any order.
    func results(of names: [RequestName]) async throws(StoreError) -> [RequestResult]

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
    /// holder. It deletes the holder's idempotency keys, except that each key that ``RequestKey/isPermanent`` passes to
    /// the pseudonym, because an operator may repeat its request.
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

extension OrderStore {
    /// Returns the id of each reservation's order. It reads nothing if each one is the first of its order.
    func orderIDs(of reservations: [Reservation]) async throws(StoreError) -> [ReservationID] {
        let later: [ReservationID] = reservations.filter { !$0.beginsOrder }.map(\.id)
        let found: [ReservationID: Order] = later.isEmpty ? [:] : try await orders(of: later)
        return reservations.map { found[$0.id]?.id ?? $0.id }
    }
}

/// A stored request and its result, which only authors of stores need. See ``OrderStore/results(of:)``.
public struct RequestResult: Sendable, Hashable {
    /// The idempotency key, with the operation and the fingerprint that were stored with it.
    public let request: RequestKey
    /// The reservation that was stored with the key, in its current state.
    public let reservation: Reservation

    /// Creates a result from stored values.
    public init(request: RequestKey, reservation: Reservation) {
        self.request = request
        self.reservation = reservation
    }
}

/// The conditions of a search with ``Orders/all(_:)`` or ``Orders/find(_:after:limit:)``.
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
