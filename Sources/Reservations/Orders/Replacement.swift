/// A request to give an order other lines, which only authors of stores need.
///
/// The service passes it to an ``OrderStore`` for each edit, change, return with a key, and exchange.
public struct Replacement: Sendable, Hashable {
    /// The id of the reservation to replace.
    public internal(set) var id: ReservationID
    /// The holder who must own that reservation. Otherwise the store returns ``ResolutionOutcome/notFound``.
    public let holder: String
    /// Whether the old reservation must be confirmed (`true`) or held (`false`).
    ///
    /// Any other state is a conflict. This keeps a change of the cart that arrives after the payment from returning
    /// sold units.
    public let isReturn: Bool
    /// The id that the store must give to the new reservation, or `nil` if ``lines`` is empty or unchanged.
    public let successor: ReservationID?
    /// All lines that the order has afterwards, with one line for each bucket, sorted by bucket.
    public let lines: [Line]
    /// The actor that the store records in the ledger.
    public let actor: String
    /// The request's idempotency key, under one or more names that have the same caller.
    ///
    /// The store looks them up in this order, and the first one that it has decides the outcome. If it has none, it
    /// writes all of them in the same transaction as the effect.
    public let requests: [RequestKey]
    /// If this is not `nil`, the store also lowers each bucket's capacity by the units that the order gives up.
    ///
    /// It records that in the ledger, as an entry of the kind `stock` with this actor.
    public let writeOffActor: String?
    /// The token of the distributed lock on the buckets that get additional units, or `nil` if the edit has no such lock.
    ///
    /// If one of those buckets has seen a greater token, the store throws ``StoreError/staleFence(_:seen:)``. Otherwise it
    /// writes the token into those buckets, and into their ledger entries of the kind `hold`. A store may ignore the
    /// token: it then accepts an edit whose lock has expired, but still cannot oversell.
    public var fencingToken: Int64?

    /// Whether the store only writes the keys.
    var keepsReservation: Bool { successor == nil && !lines.isEmpty }

    /// Creates a replacement for a test of a store. In an application, the service creates these values.
    public init(
        id: ReservationID, holder: String, isReturn: Bool, successor: ReservationID?, lines: [Line], actor: String,
        requests: [RequestKey], writeOffActor: String? = nil
    ) {
        self.id = id
        self.holder = holder
        self.isReturn = isReturn
        self.successor = successor
        self.lines = lines
        self.actor = actor
        self.requests = requests
        self.writeOffActor = writeOffActor
    }
}
