import ServiceLifecycle

/// Where inventory and reservations live. The store's rules are what makes an oversell impossible; strategies, locks and
/// queues only shape the traffic.
///
/// What every store promises, and ``InMemoryReservationStore`` shows:
///
/// - **One method is one transaction.** It takes effect as a whole or not at all, also when its task is cancelled or its
///   process dies, and what it returned is durable. A method that throws an error whose ``StoreError/effect`` is
///   ``StoreError/Effect/unknown`` may have taken effect: to call it again with the same arguments is safe.
/// - **`0 <= held`, `0 <= sold`, `held + sold <= capacity`** hold for every bucket after every statement, by constraints of
///   the schema and not by the care of the code. So do: a seat in at most one live line; a reservation resolved at most
///   once; a ledger that is only added to.
/// - **Time is the store's.** Deadlines are set and compared by its clock only.
/// - **Lock order.** Reservation rows before bucket rows; bucket rows in one order that is the same for every method.
///   So no two methods can deadlock.
/// - **A hold whose time is up is over**, whether or not ``expire(_:limit:)`` has seen it. Whatever a store answers shows it
///   as ``Reservation/State/expired``, resolved when its time was up; it counts for no limit; only the bucket's `held` still
///   has it. See ``Reservation/seen(at:)``.
/// - **Answers are stored with their effect.** A method that gets a ``RequestKey`` writes it, with the id of the reservation
///   or the bucket that it answers, in the same transaction, and answers a repeated key with that reservation or bucket as it
///   stands now. A key belongs to its caller: the same key of the same caller for another operation or with another
///   fingerprint is ``KeyProblem/reused``. What had no effect is not stored: its key may be used again.
/// - Methods may be called from any number of tasks at once, and do not block the thread that calls them.
public protocol ReservationStore: Service, Sendable {
    /// Brings the schema up to date. Any number of processes may do it at once.
    func migrate() async throws(StoreError)

    /// Adds to the capacity of a bucket, or takes away from it; makes the bucket if there is none (with a delta of 0 or more).
    ///
    /// The only method that may not be repeated without a ``StockChange/request``.
    func restock(_ change: StockChange) async throws(StoreError) -> StockOutcome

    /// Holds all lines of a cart, or none.
    ///
    /// What can prevent a hold is checked in this order: a key that was used, an id that exists already, the holder's
    /// limit, a stale fence, a version conflict, shortages. A claim that is refused leaves nothing behind, not even a
    /// raised fence.
    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome

    /// Like ``claim(_:by:)``, but also tells how often the database was asked: for stores that retry by themselves. The
    /// default implementation asks once.
    func attempt(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimAnswer

    /// For each claim, the shortages that it would be refused with under ``ClaimRule/atomic``. One read for all, which writes and
    /// locks nothing: the service tells buyers by it that a cart is sold out.
    ///
    /// None for a claim that might come to anything else, such as one whose key has its hold, even if that took the last unit just
    /// now. None is always safe: the claim is then made. It is all that the default implementation answers.
    func shortages(for claims: [Claim]) async throws(StoreError) -> [[Shortage]]

    /// Whether the store remembers a request with this caller and key, whatever it asked for. Changes nothing.
    ///
    /// The default implementation sends ``restock(_:)`` a change that no store can make, and sees whether the key is refused first.
    func hasRequest(_ name: RequestName) async throws(StoreError) -> Bool

    /// How long a transaction may go on in the database after its call has thrown an error whose effect is unknown.
    ///
    /// The service treats a refusal as final only if it asked for it later than that: an earlier one may be outdated as
    /// soon as such a transaction commits. A store that wraps another one returns the other's time.
    var settlingTime: Duration { get }

    /// Ends a reservation: confirm, cancel, or return.
    ///
    /// If the reservation is in that state already, the answer is ``ResolutionOutcome/repeated(_:)``, with or without a
    /// key; but ``ResolutionOutcome/conflict(_:)`` for a confirmation with a key that was not used before: it is another
    /// payment.
    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome

    /// Sets the end of a hold to `ttl` from now, but not beyond its hard deadline, and never to an earlier time than before.
    func extend(_ change: HoldExtension) async throws(StoreError) -> ResolutionOutcome

    /// Ends at most `limit` holds whose time is up, the oldest first: of these buckets, or of all.
    ///
    /// Holds that another call is ending at the same time are passed over.
    func expire(_ buckets: [Bucket]?, limit: Int) async throws(StoreError) -> [Reservation]

    /// One reservation; `nil` when there is none, or it is not `holder`'s. Anybody's when `holder` is `nil`.
    func reservation(_ id: ReservationID, holder: String?) async throws(StoreError) -> Reservation?

    /// Those of these buckets that exist, sorted.
    func states(of buckets: [Bucket]) async throws(StoreError) -> [BucketState]

    /// The buckets of the same item and kind next to this one in the order of buckets, free or not, sorted and without itself:
    /// at most `limit` before it and at most `limit` after it. It need not exist.
    func neighbours(of bucket: Bucket, limit: Int) async throws(StoreError) -> [BucketState]

    /// All buckets of an item, sorted, at most `limit` after `last`.
    func states(ofItem item: String, after last: Bucket?, limit: Int) async throws(StoreError) -> [BucketState]

    /// The items that have buckets, sorted by their bytes, at most `limit` after `last`. The default implementation answers none:
    /// then a new item may be another spelling of an old one.
    func items(after last: String?, limit: Int) async throws(StoreError) -> [String]

    /// The ledger, oldest first: of one item or of all, at most `limit` entries after `sequence`.
    func ledger(ofItem item: String?, after sequence: Int64, limit: Int) async throws(StoreError) -> [LedgerEntry]

    /// Checks that buckets, reservations and ledger agree: see ``AuditReport``. Changes nothing.
    ///
    /// - Parameter grace: how long a hold may be overdue before that is a finding.
    func audit(grace: Duration) async throws(StoreError) -> AuditReport

    /// Forgets stored answers that are older, at most `limit` of them. Returns how many.
    func forgetRequests(olderThan age: Duration, limit: Int) async throws(StoreError) -> Int

    /// Ends it: calls under way are finished, later ones throw ``StoreError/Code/closed``.
    func close() async
}

extension ReservationStore {
    /// Waits until the service group shuts down or the task is cancelled, and then calls ``close()``.
    ///
    /// A group stops its services in reverse order, so list the store before the services that use it. This method does
    /// not migrate the schema: call ``migrate()`` before you run the group.
    public func run() async throws {
        try? await gracefulShutdown()
        await close()
    }

    /// Asks once.
    public func attempt(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimAnswer {
        ClaimAnswer(try await self.claim(claim, by: rule), attempts: 1)
    }

    /// None.
    public func shortages(for claims: [Claim]) async throws(StoreError) -> [[Shortage]] { claims.map { _ in [] } }

    /// Asks by a change that no store can make.
    public func hasRequest(_ name: RequestName) async throws(StoreError) -> Bool {
        let bucket = Bucket.counted("key probe")
        let request = RequestKey(caller: name.caller, key: name.key, operation: "restock", fingerprint: "none")
        let change = StockChange(
            bucket: bucket, delta: -bucket.maximumCapacity - 1, actor: name.caller, request: request)
        if case .key = try await restock(change) { return true }
        return false
    }

    /// None.
    public func items(after last: String?, limit: Int) async throws(StoreError) -> [String] { [] }
}
