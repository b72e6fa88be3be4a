/// A request to a store to confirm, cancel or return a reservation.
///
/// You need this type only to implement a store. See ``ReservationStore/resolve(_:)``.
public struct Resolution: Sendable, Hashable {
    /// The change of state that a resolution asks for.
    public enum Kind: String, Sendable, Hashable {
        /// Confirms a hold, so that its units are sold.
        case confirm
        /// Cancels a hold, so that its units are released.
        case cancel
        /// Returns a confirmed reservation, so that its units are available again.
        case `return`
    }

    /// The id of the reservation to resolve.
    public let id: ReservationID
    /// The holder who must own the reservation, or `nil` for an operator, who may resolve any reservation.
    public let holder: String?
    /// Whether to confirm, cancel or return the reservation.
    public let kind: Kind
    /// The id for a new reservation if a confirmation finds the hold expired, or `nil` to refuse a late confirmation.
    ///
    /// With an id, the store takes the units again if they are still available. It creates a confirmed reservation with
    /// this id and the same holder and lines, in the same transaction that ends the expired hold. The new reservation
    /// gets two ledger entries for each bucket, of the kinds `hold` and `confirm`.
    ///
    /// If a reservation with this id already exists, the outcome contains that reservation. The outcome is
    /// ``ResolutionOutcome/repeated(_:)`` if the reservation is confirmed and the request has no new idempotency key,
    /// and ``ResolutionOutcome/conflict(_:)`` otherwise.
    public let replacement: ReservationID?
    /// Who makes the change. The store records this text in the ledger.
    public let actor: String
    /// The idempotency key of the request, or `nil` if the caller gave none.
    public let request: RequestKey?

    /// Creates a resolution, for example to test a store. In an application, the service creates the resolutions.
    public init(
        id: ReservationID, holder: String?, kind: Kind, replacement: ReservationID? = nil, actor: String,
        request: RequestKey? = nil
    ) {
        self.id = id
        self.holder = holder
        self.kind = kind
        self.replacement = replacement
        self.actor = actor
        self.request = request
    }

    /// The idempotency key of a confirmation as the caller gave it, without the service's prefix.
    ///
    /// It becomes the reservation's ``Reservation/reference``. It is `nil` for a confirmation without a key, and for
    /// the other kinds.
    public var reference: String? {
        guard kind == .confirm, let key = request?.key.utf8.split(separator: 0x1F).last else { return nil }
        return String(decoding: key, as: UTF8.self)
    }

    /// Whether the reservation was sold by a confirmation with the same reference as this one.
    func hasPaid(for reservation: Reservation) -> Bool {
        reference.flatMap { reservation.reference?.hasSameBytes(as: $0) } ?? false
    }

    /// The answer when the reservation already has the requested state, and the key was not used before.
    ///
    /// A repeated confirmation is recognized by its key. So a confirmation with a new key is a second payment. It must
    /// not look like a success: the application would keep the money.
    package func answer(forEnded reservation: Reservation) -> ResolutionOutcome {
        kind == .confirm && request != nil ? .conflict(reservation) : .repeated(reservation)
    }
}

/// A request to a store to extend a hold.
///
/// You need this type only to implement a store. See ``ReservationStore/extend(_:)``.
public struct HoldExtension: Sendable, Hashable {
    /// The id of the hold to extend.
    public let id: ReservationID
    /// The holder who must own the hold, or `nil` for an operator, who may extend any hold.
    public let holder: String?
    /// How long the hold should last, counted from the store's current time.
    public let ttl: Duration
    /// The idempotency key of the request, or `nil` if the caller gave none.
    public let request: RequestKey?

    /// Creates an extension, for example to test a store. In an application, the service creates the extensions.
    public init(id: ReservationID, holder: String?, ttl: Duration, request: RequestKey? = nil) {
        self.id = id
        self.holder = holder
        self.ttl = ttl
        self.request = request
    }
}

/// A store's decision on a request to confirm, cancel, return, extend or replace a reservation.
///
/// You need this type only to implement a store. The service turns it into a ``Reservation`` or a ``ReservationError``.
public enum ResolutionOutcome: Sendable, Hashable {
    /// This call made the change. The associated value is the resulting reservation.
    case done(Reservation)
    /// The change had already been made. The associated value is the reservation in its current state.
    ///
    /// Either an earlier request with the same idempotency key made it, or the reservation was already in the requested
    /// state.
    case repeated(Reservation)
    /// The reservation's state does not allow the change. The associated value is the reservation in that state.
    ///
    /// This is also the outcome of a confirmation with a new idempotency key if the reservation is already confirmed.
    case conflict(Reservation)
    /// A ``HoldExtension`` was refused, because the given hold already lasts until its hard deadline.
    case extensionLimit(Reservation)
    /// A late confirmation or a replacement needs units that are not available, as the shortages describe.
    ///
    /// After a late confirmation (see ``Resolution/replacement``), the store may still have marked the old hold as
    /// expired.
    case short([Shortage])
    /// No reservation has this id and belongs to this holder.
    case notFound
    /// The request's idempotency key cannot be used. The associated value gives the reason.
    case key(KeyProblem)
}
