/// The end of a reservation.
public struct Resolution: Sendable, Hashable {
    /// How it ends.
    public enum Kind: String, Sendable, Hashable {
        /// What is held is sold.
        case confirm
        /// What is held is given back.
        case cancel
        /// What was sold is given back.
        case `return`
    }

    /// Which reservation.
    public let id: ReservationID
    /// Whose it must be; `nil` for an operator, who may end anybody's.
    public let holder: String?
    /// How it ends.
    public let kind: Kind
    /// For ``Kind/confirm`` of a hold that has expired: takes the units again, if they are there, as a new reservation with
    /// this id that is confirmed at once, of the same holder and lines, in one transaction with the end of the old one.
    /// `nil`: too late is too late. When there is a reservation with this id already, it is the answer:
    /// ``ResolutionOutcome/repeated(_:)`` if it is confirmed and there is no new key, else ``ResolutionOutcome/conflict(_:)``.
    /// The new one has two ledger entries for each bucket, of the kinds `hold` and `confirm`.
    public let replacement: ReservationID?
    /// Who does it: for the ledger.
    public let actor: String
    /// The caller's idempotency key, if there is one.
    public let request: RequestKey?

    /// For stores' tests: the service makes them.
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

    /// Of a confirmation, the key as its caller gave it: see ``Reservation/reference``.
    public var reference: String? {
        guard kind == .confirm, let key = request?.key.utf8.split(separator: 0x1F).last else { return nil }
        return String(decoding: key, as: UTF8.self)
    }

    /// Whether this is the confirmation that sold it.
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

/// A longer hold.
public struct HoldExtension: Sendable, Hashable {
    /// Which reservation.
    public let id: ReservationID
    /// Whose it must be; `nil` for an operator.
    public let holder: String?
    /// How long it is held from now.
    public let ttl: Duration
    /// The caller's idempotency key, if there is one.
    public let request: RequestKey?

    /// For stores' tests: the service makes them.
    public init(id: ReservationID, holder: String?, ttl: Duration, request: RequestKey? = nil) {
        self.id = id
        self.holder = holder
        self.ttl = ttl
        self.request = request
    }
}

/// What came of ending or extending a reservation.
public enum ResolutionOutcome: Sendable, Hashable {
    /// It was done now.
    case done(Reservation)
    /// It had been done before: by this request's key, or it was in that state already.
    case repeated(Reservation)
    /// The reservation's state does not allow it, or it is confirmed and this confirmation has another key.
    case conflict(Reservation)
    /// ``HoldExtension``: it is held until its hard deadline already.
    case extensionLimit(Reservation)
    /// ``Resolution/replacement``: the units are gone. The old hold may have been marked as expired nonetheless.
    case short([Shortage])
    /// There is none with this id and holder.
    case notFound
    /// The key cannot be used.
    case key(KeyProblem)
}
