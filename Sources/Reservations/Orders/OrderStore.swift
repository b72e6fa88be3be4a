/// A store whose reservations can be changed, found and followed. The promises of ``ReservationStore`` hold here, too.
///
/// It keeps ``Resolution/reference`` with the reservation, and answers a confirmation that has it as
/// ``ResolutionOutcome/repeated(_:)`` for ever. To cancel or return what was replaced is a conflict.
public protocol OrderStore: ReservationStore {
    /// Ends a reservation and makes a linked one, or changes nothing. The answer is the new one.
    ///
    /// A hold is cancelled, and the new one has its times. What is confirmed is returned, and the new one is confirmed at
    /// once, with its reference; to ask for more of any bucket is a conflict then. Shortages are of what is wanted in addition.
    func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome

    /// Like ``replace(_:)`` with ``Replacement/isReturn``, but the new reservation may have other units, and ``Reservation/isExchange``.
    ///
    /// The default implementation throws ``StoreError/Code/misconfigured``.
    func exchange(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome

    /// At most `limit` whose ids are less than `last`, the greatest first.
    func reservations(
        matching query: ReservationQuery, after last: ReservationID?, limit: Int
    ) async throws(StoreError) -> [Reservation]

    /// At most `limit` events after `cursor`, in order. No other event may ever appear between `cursor` and the page's.
    ///
    /// The page's cursor is less than `cursor` if the store has not come that far.
    func events(after cursor: Int64, limit: Int) async throws(StoreError) -> EventPage

    /// Gives the holder's reservations the pseudonym, also as the actor of their ledger entries, unless the holder is active.
    ///
    /// The holder's idempotency keys are forgotten. Only the keys of partial returns pass to the pseudonym, because an operator may
    /// repeat those. Any other call for this holder takes effect wholly before or wholly after this one.
    /// The default implementation throws ``StoreError/Code/misconfigured``.
    func erase(holder: String, pseudonym: String) async throws(StoreError) -> ErasureOutcome
}

extension OrderStore {
    /// Throws ``StoreError/Code/misconfigured``.
    public func exchange(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        throw StoreError(.misconfigured, "The store, or a wrapper around it, must implement `exchange(_:)` for this.")
    }

    /// Throws ``StoreError/Code/misconfigured``.
    public func erase(holder: String, pseudonym: String) async throws(StoreError) -> ErasureOutcome {
        throw StoreError(
            .misconfigured, "The store, or a wrapper around it, must implement `erase(holder:pseudonym:)` for this.")
    }
}

/// Other lines for a reservation.
public struct Replacement: Sendable, Hashable {
    /// Which reservation ends.
    public let id: ReservationID
    /// Whose it must be.
    public let holder: String
    /// Whether it must be confirmed, or held: a change that comes after the payment must not return anything.
    public let isReturn: Bool
    /// The id of the new one.
    public let successor: ReservationID
    /// All lines of the new one.
    public let cart: Cart
    /// Who does it: for the ledger.
    public let actor: String
    /// The request that this is.
    public let request: RequestKey

    /// For stores' tests: the service makes them.
    public init(
        id: ReservationID, holder: String, isReturn: Bool, successor: ReservationID, cart: Cart, actor: String,
        request: RequestKey
    ) {
        (self.id, self.holder, self.isReturn, self.successor) = (id, holder, isReturn, successor)
        (self.cart, self.actor, self.request) = (cart, actor, request)
    }
}

/// Which reservations are looked for: those that match all that is given, byte for byte.
public struct ReservationQuery: Sendable, Hashable {
    /// Whose they are.
    public var holder: String?
    /// Where they stand now.
    public var state: Reservation.State?
    /// An item of any of their lines.
    public var item: String?
    /// See ``Reservation/reference``.
    public var reference: String?

    /// Without arguments, all match.
    public init(holder: String? = nil, state: Reservation.State? = nil, item: String? = nil, reference: String? = nil) {
        (self.holder, self.state, self.item, self.reference) = (holder, state, item, reference)
    }

    func matches(_ reservation: Reservation) -> Bool {
        if let state, reservation.state != state { return false }
        if let item, reservation.lines.units(of: item) == 0 { return false }
        if let reference, reservation.reference?.hasSameBytes(as: reference) != true { return false }
        return reservation.belongs(to: holder)
    }
}
