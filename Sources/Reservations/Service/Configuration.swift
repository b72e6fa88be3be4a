import RedisLocks

extension ReservationService {
    /// The limits, strategies and timeouts of a reservation service.
    ///
    /// ```swift
    /// var configuration = ReservationService.Configuration()
    /// configuration.hold = .seconds(600)
    /// configuration.strategies["room"] = .pessimistic(lockTimeout: .milliseconds(500))
    /// let service = try ReservationService(store: store, configuration: configuration)
    /// ```
    ///
    /// The service's initializer throws ``ReservationError/Code/invalidRequest(_:)`` if a setting is out of range.
    public struct Configuration: Sendable {
        /// The ways to handle a confirmation that arrives after its hold has expired.
        public enum LateConfirmation: Sendable, Hashable {
            /// Refuses the confirmation with ``ReservationError/Code/holdExpired(at:)``.
            case reject
            /// Sells the units anyway if they are still free, however late the confirmation is.
            ///
            /// One transaction takes the units again and confirms them as a reservation with a new id. If the units are
            /// taken, the confirmation throws ``ReservationError/Code/outOfStock(_:)`` or
            /// ``ReservationError/Code/seatUnavailable(conflicts:yours:alternatives:)``, and the item's terms can
            /// refuse it, too.
            ///
            /// A later attempt may still succeed, so refund only by the verdict of
            /// ``ReservationService/applyPayment(_:to:for:)``. See `docs/reservations/payments.md#payments`.
            case rehold
        }

        /// How long a hold lasts if the request has no `ttl`.
        ///
        /// The value must be from ``ReservationLimits/minimumHold`` to ``ReservationLimits/maximumHold``. The default
        /// is 5 minutes.
        public var hold: Duration = .seconds(300)
        /// The limits on the size of a request, the length of a hold, and the number of holds for each holder.
        public var limits = ReservationLimits()
        /// The strategy for items that have no entry in ``strategies``. The default is ``Strategy/atomic``.
        public var strategy: Strategy = .atomic
        /// The strategies for individual items, by the item's name. The dictionary is empty by default.
        ///
        /// A cart with several items uses the strategy of its first bucket in sorted order. An item that has a waiting
        /// line (``Strategy/queued(_:)``) must be reserved by itself, because a buyer could otherwise bypass the queue
        /// by adding another item. There is one exception: if ``strategy`` has a waiting line, items that have no entry
        /// here may share a cart.
        ///
        /// The keys are compared as Swift strings. So two Unicode spellings of a name share an entry here, although
        /// they are different items everywhere else.
        public var strategies: [String: Strategy] = [:]
        /// How to handle a confirmation that arrives after its hold has expired. The default is
        /// ``LateConfirmation/reject``.
        public var lateConfirmation: LateConfirmation = .reject
        /// How long a call may wait for a definite result after its connection to the database broke.
        ///
        /// The interrupted attempt may still commit, so a refusal of the next attempt is final only after the store's
        /// ``ReservationStore/settlingTime``. If that wait would be longer than this value, the call throws
        /// ``ReservationError/Code/outcomeUnknown`` at once.
        ///
        /// The value must be from 0 to 10 minutes. The default is 20 seconds.
        public var settlingPatience: Duration = .seconds(20)
        /// How long a call may take, including all its retries, or `nil` to derive the limit from other settings.
        ///
        /// The value must be from 1 millisecond to 2 days. A call that exceeds it is cancelled. It throws
        /// ``ReservationError/Code/busy`` if nothing was changed, and ``ReservationError/Code/outcomeUnknown``
        /// otherwise. Finding out which of the two applies can take up to 4 seconds more.
        ///
        /// With the default, `nil`, the limit is 10 seconds more than the longest of these times, so it is usually 30
        /// seconds:
        ///
        /// - 20 seconds
        /// - ``settlingPatience``
        /// - the store's ``ReservationStore/settlingTime``
        /// - for `reserve`, the time that its strategy may wait for a row, a lock or its turn in a queue
        /// - for an edit or an exchange under `locked`, the time that it may wait for its lock
        ///
        /// The service does not know how long a strategy of your own may wait. Unless that strategy has a waiting line,
        /// a call that reserves with it has no limit by default.
        ///
        /// These calls have no time limit, whatever you set:
        ///
        /// - ``Inventory/set(_:terms:actor:dryRun:)`` and ``Inventory/count(_:levels:terms:actor:key:dryRun:)``
        /// - ``ReservationService/eraseHolder(_:)``
        /// - ``ReservationService/audit()``
        /// - ``ReservationService/sweep()`` and ``ReservationService/run()``
        /// - ``Ticket/reservation()`` and ``Ticket/updates``, which wait for a request's turn
        /// - the wait for new events in an ``EventFeed``, although the limit applies to each of its reads
        public var timeout: Duration?
        /// Whether buyers can reserve nights that are over in every time zone.
        ///
        /// The default is `false`, so the first night on sale is yesterday's by UTC. Set it to `true` in a service with
        /// which your staff enters earlier stays.
        public var allowsPastNights: Bool = false
        /// How long ``ReservationService/run()`` pauses between two sweeps for expired holds. If that method is not
        /// running, reads of the stock sweep at most this often.
        ///
        /// The value must be from 100 milliseconds to 1 hour. The default is 1 second.
        public var sweepInterval: Duration = .seconds(1)
        /// How long the store keeps an idempotency key and its result before ``ReservationService/run()`` deletes them.
        ///
        /// The value must be from 1 hour to 10 years. It must also be at least ``ReservationLimits/maximumTotalHold``,
        /// because a repeated request could otherwise create a second hold beside the first. The default is 7 days.
        ///
        /// An ``OrderStore`` keeps the key of a confirmation permanently. Any other store refuses a repeated
        /// confirmation as a second payment once its key has been deleted. The keys of returns, exchanges, `restock` and
        /// stocktakes are never deleted.
        public var requestRetention: Duration = .seconds(7 * 86_400)
        /// An observer that is notified of claims and repeated requests. The default is `nil`, for no observer.
        public var observer: (any ReservationObserver)?
        /// After how long a batch or a shared read stops holding up other calls. Only tests change it.
        package var stallTime: Duration = BatchTimes.stall
        package var fixedTimers: ServiceTimers = ServiceTimers()

        /// Creates a configuration with the default settings.
        public init() {}

        func check() throws(ReservationError) {
            try limits.check()
            guard hold >= limits.minimumHold, hold <= limits.maximumHold else {
                throw .invalid("/hold", "`hold` must be from `limits.minimumHold` to `limits.maximumHold`.")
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

        /// Refuses a cart that could bypass a waiting line. A cart uses the strategy of its first item, so an item with
        /// a waiting line must not share a cart with other items. The exception is a cart whose items all use the
        /// default strategy, which waits in the partition of its first item.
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
                    "/strategy",
                    "The service uses one store, and its waiting line uses another store. Pass the same store to both.")
            }
        }

        func strategy(for cart: Cart) -> Strategy {
            cart.buckets.first.flatMap { strategies[$0.item] } ?? strategy
        }
    }
}
