extension ReservationService {
    /// How reservations behave.
    public struct Configuration: Sendable {
        /// What to do with a confirmation that comes after the hold is over.
        public enum LateConfirmation: Sendable, Hashable {
            /// Too late is too late: ``ReservationError/Code/holdExpired(at:)``.
            case reject
            /// Takes the units again if they are still there, in the same transaction: the answer is a new, confirmed
            /// reservation. However late: see `docs/reservations.md#payments`. If they are not, ``ReservationError/Code/outOfStock(_:)`` or
            /// ``ReservationError/Code/seatUnavailable(conflicts:yours:alternatives:)``: the payment is to be refunded.
            ///
            /// A refusal is not remembered. Record the refund first, and never confirm with a refunded payment again: if the
            /// units are free by then, it sells them.
            case rehold
        }

        /// How long a hold lasts when the request does not say. Default 5 min.
        public var hold: Duration = .seconds(300)
        /// What requests and holders may ask for.
        public var limits = ReservationLimits()
        /// The strategy of items that have none of their own. Default ``Strategy/atomic``.
        public var strategy: Strategy = .atomic
        /// The strategies of items that need another one. A cart with several goes by that of its first bucket; but an item that
        /// waits in a line (``Strategy/queued(_:)``) must be reserved by itself: with something else beside it, its line could be
        /// passed by. Only where ``strategy`` is a line, items that have no other one here may be in one cart. Unlike everywhere
        /// else, two spellings of one letter are one item here.
        public var strategies: [String: Strategy] = [:]
        /// What to do with a confirmation that comes too late. Default ``LateConfirmation/reject``.
        public var lateConfirmation: LateConfirmation = .reject
        /// How long a request may wait for a final answer after its connection to the database broke: 0 ... 10 min. The
        /// broken attempt may still take effect, so a refusal is final only after ``ReservationStore/settlingTime``. If
        /// that takes longer than this, the request fails with ``ReservationError/Code/outcomeUnknown`` at once.
        /// Default 20 s.
        public var settlingPatience: Duration = .seconds(20)
        /// How long a call may take with all its tries: 1 ms ... 2 days. Then it is cancelled, and fails as
        /// ``ReservationError/Code/busy`` if nothing was changed, else as ``ReservationError/Code/outcomeUnknown``. To learn which
        /// may take up to 4 s more. Audits, sweeps and the wait for a ``Ticket`` have no limit.
        ///
        /// By default 30 s; or 10 s more than one of these, if it is above 20 s: ``settlingPatience``, the store's
        /// ``ReservationStore/settlingTime``, or how long `reserve` may wait for a row, a lock or its turn in a line. With a strategy
        /// of your own, `reserve` has no limit by default.
        public var timeout: Duration?
        /// How often ``ReservationService/run()`` ends holds whose time is up: 100 ms ... 1 h. Default 1 s.
        public var sweepInterval: Duration = .seconds(1)
        /// How long answers to keyed requests are kept: 1 h ... 10 years, and not less than ``ReservationLimits/maximumTotalHold``, or
        /// a repeated request could hold twice. Default 7 days. An ``OrderStore`` knows a confirmation's key for
        /// ever; another store refuses one that it has forgotten as a second payment.
        public var requestRetention: Duration = .seconds(7 * 86_400)
        /// Hears of claims and of repeated requests. None by default.
        public var observer: (any ReservationObserver)?

        /// The defaults.
        public init() {}

        func check() throws(ReservationError) {
            try limits.check()
            guard hold >= limits.minimumHold, hold <= limits.maximumHold else {
                throw .invalid("/hold", "`hold` must be within `limits.minimumHold` and `limits.maximumHold`.")
            }
            guard sweepInterval >= .milliseconds(100), sweepInterval <= .seconds(3600) else {
                throw .invalid("/sweepInterval", "`sweepInterval` must be from 100 ms to 1 h.")
            }
            guard settlingPatience >= .zero, settlingPatience <= .seconds(600) else {
                throw .invalid("/settlingPatience", "`settlingPatience` must be from 0 to 10 min.")
            }
            if let timeout, timeout < .milliseconds(1) || timeout > .seconds(2 * 86_400) {
                throw .invalid("/timeout", "`timeout` must be from 1 ms to 2 days.")
            }
            guard requestRetention >= .seconds(3600), requestRetention <= .seconds(10 * 366 * 86_400) else {
                throw .invalid("/requestRetention", "`requestRetention` must be from 1 h to 10 years.")
            }
            guard requestRetention >= limits.maximumTotalHold else {
                throw .invalid(
                    "/requestRetention", "`requestRetention` must not be shorter than `limits.maximumTotalHold`.")
            }
        }

        /// A cart has one strategy, that of its first item. So an item that waits in a line must not share a cart with one that
        /// does not: the cart could pass the line. If the default strategy has lines, items that go by it may share a cart, which
        /// waits in the line of its first item.
        func checkLines(of cart: Cart) throws(ReservationError) {
            guard let first = cart.buckets.first?.item, cart.buckets.contains(where: { $0.item != first }) else {
                return
            }
            let items = cart.buckets.map(\.item)
            guard items.contains(where: { strategies[$0] != nil }) else { return }
            for item in items where (strategies[item] ?? strategy).line != nil {
                throw .hasLine(item)
            }
        }

        /// A waiting line makes reservations in its own store, so this service must use the same store.
        func check(store: any ReservationStore) throws(ReservationError) {
            for strategy in [strategy] + strategies.values {
                guard let line = strategy.line else { continue }
                // Another type may be a wrapper around the same store.
                guard type(of: store) is AnyObject.Type, type(of: store) == type(of: line.store) else { continue }
                guard (store as AnyObject) !== (line.store as AnyObject) else { continue }
                throw .invalid(
                    "/strategy", "The waiting line has another store than the service; give both the same one.")
            }
        }

        func strategy(for cart: Cart) -> Strategy {
            cart.buckets.first.flatMap { strategies[$0.item] } ?? strategy
        }
    }
}
