import Reactor

/// The part of a lease that its holder may look at from any thread. The engine writes it.
package final class LeaseState: Sendable {
    package enum Status: Sendable, Equatable {
        case held
        case lost(LeaseLossReason)
        case released
    }

    private typealias Observer = (id: UInt64, tell: @Sendable (LeaseEvent?) -> Void)

    private struct Fields {
        var status = Status.held
        var deadline: Instant
        /// Whether a caller has seen the lease as expired. After that, no renewal may make it valid again.
        var wasSeenExpired = false
        var nextObserver: UInt64 = 0
        var observers: [Observer] = []
        /// Cancels the holder's body when the lease is lost.
        var canceller: TaskCanceller?
        /// What the nodes answered to a renewal that failed after the last success.
        var failedRenewal: [NodeReport] = []
        var deadlineBeforeResume: Instant?
    }

    package let names: [LockName]
    package let token: Int64
    /// The latest deadline that the maximum hold allows.
    package let latestDeadline: Instant?
    private let fields: OutlinedMutex<Fields>

    package init(
        names: [LockName], token: Int64, deadline: Instant,
        latestDeadline: Instant? = nil
    ) {
        self.names = names
        self.token = token
        self.latestDeadline = latestDeadline
        fields = OutlinedMutex(Fields(deadline: deadline))
    }

    package var deadline: Instant { fields.withLock { $0.deadline } }

    /// The status as far as it is known at `now`: a lease past its deadline is lost, whether or not anybody has noticed.
    package func status(at now: Instant) -> Status {
        fields.withLock { fields in
            guard fields.status == .held, now >= fields.deadline else { return fields.status }
            fields.wasSeenExpired = true
            return .lost(fields.deadline == latestDeadline ? .maximumHold : .expired)
        }
    }

    var failedRenewal: [NodeReport] { fields.withLock { $0.failedRenewal } }

    /// The deadline that the detached lock had when this lease took it over.
    var deadlineBeforeResume: Instant? {
        get { fields.withLock { $0.deadlineBeforeResume } }
        set { fields.withLock { $0.deadlineBeforeResume = newValue } }
    }

    /// Whether the end of the lease was recorded. This does not check the deadline.
    var hasEnded: Bool { fields.withLock { $0.status != .held } }

    // MARK: For the engine

    /// Returns whether the lease was extended. A renewal that was confirmed in time may still get here too late, after
    /// the holder has seen the lease expire.
    package func extend(to deadline: Instant) -> Bool {
        let observers = fields.withLock { fields -> [Observer]? in
            guard fields.status == .held, !fields.wasSeenExpired else { return nil }
            fields.deadline = deadline
            fields.failedRenewal = []
            return fields.observers
        }
        guard let observers else { return false }
        for observer in observers { observer.tell(.renewed(deadline: deadline.onContinuousClock)) }
        return true
    }

    /// Records why a renewal failed. Timeouts do not replace an earlier cause, because the last renewals before the
    /// deadline have too little time for an answer.
    func renewalFailed(_ reports: [NodeReport]) {
        let tellsCause = reports.contains { $0.outcome != .timedOut && $0.outcome != .notNeeded }
        fields.withLock { if tellsCause || $0.failedRenewal.isEmpty { $0.failedRenewal = reports } }
    }

    package func warn(remaining: Duration) {
        for observer in fields.withLock({ $0.observers }) { observer.tell(.atRisk(remaining: remaining)) }
    }

    /// Ends the lease, and notifies and removes its observers. Later calls do nothing, so a lost lease stays lost.
    package func end(_ status: Status) {
        let (observers, canceller) = fields.withLock { fields -> ([Observer], TaskCanceller?) in
            guard fields.status == .held else { return ([], nil) }
            fields.status = status
            defer {
                fields.observers = []
                fields.canceller = nil
            }
            return (fields.observers, fields.canceller)
        }
        if case .lost = status { canceller?.leaseWasLost() }
        for observer in observers {
            if case .lost(let reason) = status { observer.tell(.lost(reason)) }
            observer.tell(nil)
        }
    }

    // MARK: For holders

    /// Calls `observer` for every event and with `nil` at the end, on whatever thread it happens; it must be quick.
    ///
    /// If the lease has already ended, `observer` is called at once. Returns the id for ``removeObserver(_:)``.
    package func addObserver(_ observer: @escaping @Sendable (LeaseEvent?) -> Void) -> UInt64 {
        let (id, status) = fields.withLock { fields in
            fields.nextObserver += 1
            if fields.status == .held { fields.observers.append((fields.nextObserver, observer)) }
            return (fields.nextObserver, fields.status)
        }
        switch status {
        case .held: break
        case .lost(let reason):
            observer(.lost(reason))
            observer(nil)
        case .released: observer(nil)
        }
        return id
    }

    /// Sets what cancels the holder's body on a loss. If the lease is already lost, the body is cancelled at once.
    func setCanceller(_ canceller: TaskCanceller?) {
        let status = fields.withLock { fields in
            if fields.status == .held { fields.canceller = canceller }
            return fields.status
        }
        if case .lost = status { canceller?.leaseWasLost() }
    }

    package func removeObserver(_ id: UInt64) {
        fields.withLock { fields in
            guard let place = fields.observers.firstIndex(where: { $0.id == id }) else { return }
            fields.observers.remove(at: place)
        }
    }
}
