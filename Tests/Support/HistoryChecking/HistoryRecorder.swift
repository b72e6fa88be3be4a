import Synchronization

/// Records clients' operations as they happen. Any number of tasks may call it.
///
/// Record an invocation *before* it happens, and a return *after* it happens. The recorded intervals then contain the
/// true ones, so every violation that the checkers find is real.
package final class HistoryRecorder: Sendable {
    private struct Fields {
        var history = LockHistory()
        var places: [Int: Int] = [:]
        var nextID: Int
    }

    package let clock: HistoryClock
    private let fields: Mutex<Fields>
    private let sink: (@Sendable (String) -> Void)?

    /// - Parameters:
    ///   - clock: the clock of the whole history.
    ///   - firstID: the first operation's id. Recorders whose lines are merged need disjoint ranges of ids.
    ///   - sink: receives a record's line whenever the record changes, in order and one at a time. A process that may
    ///     be killed can append these lines to a file. The sink must not call the recorder.
    package init(clock: HistoryClock = .system, firstID: Int = 0, sink: (@Sendable (String) -> Void)? = nil) {
        self.clock = clock
        self.sink = sink
        fields = Mutex(Fields(nextID: firstID))
    }

    package var history: LockHistory { fields.withLock { $0.history } }

    // MARK: Operations

    /// Records the start of an acquire, and returns the operation's id.
    package func begin(client: String, names: [String]) -> Int {
        fields.withLock { fields in
            let id = fields.nextID
            fields.nextID += 1
            fields.places[id] = fields.history.operations.count
            let operation = LockOperation(id: id, client: client, names: names, invoked: clock.now)
            fields.history.operations.append(operation)
            sink?(operation.line)
            return id
        }
    }

    /// - Parameter leaseInvoked: set only after a hand-off. See ``LockOperation/leaseInvoked``.
    package func granted(
        _ id: Int, token: Int64, deadline: ContinuousClock.Instant, leaseInvoked: Int64? = nil
    ) {
        granted(id, token: token, deadline: clock.nanoseconds(deadline), leaseInvoked: leaseInvoked)
    }

    package func granted(_ id: Int, token: Int64, deadline: Int64, leaseInvoked: Int64? = nil) {
        change(id) { operation, now in
            operation.returned = now
            operation.outcome = .granted(token: token)
            operation.deadline = deadline
            operation.leaseInvoked = leaseInvoked
        }
    }

    package func renewed(_ id: Int, deadline: ContinuousClock.Instant) {
        renewed(id, deadline: clock.nanoseconds(deadline))
    }

    package func renewed(_ id: Int, deadline: Int64) {
        change(id) { operation, _ in operation.deadline = deadline }
    }

    package func refused(_ id: Int) {
        change(id) { operation, now in
            operation.returned = now
            operation.outcome = .refused
        }
    }

    /// Records that the acquire failed with an unknown outcome.
    package func unknown(_ id: Int) {
        change(id) { operation, now in operation.returned = now }
    }

    package func releaseInvoked(_ id: Int) {
        change(id) { operation, now in operation.releaseInvoked = now }
    }

    /// Records a confirmed release. Do not call it for a failed one.
    package func releaseReturned(_ id: Int) {
        change(id) { operation, now in operation.releaseReturned = now }
    }

    /// Records that the holder has learned of the loss. Only the first call counts.
    package func lost(_ id: Int) {
        change(id) { operation, now in operation.ended = operation.ended ?? now }
    }

    private func change(_ id: Int, _ change: (inout LockOperation, Int64) -> Void) {
        fields.withLock { fields in
            guard let place = fields.places[id] else { preconditionFailure("Operation \(id) was never begun here.") }
            change(&fields.history.operations[place], clock.now)
            sink?(fields.history.operations[place].line)
        }
    }

    // MARK: Store

    /// Records a request to an in-process store. The store calls this while it executes the request, so that the
    /// recorded order is the order of execution.
    package func store(
        key: String, client: String, operation: Int, token: Int64, _ kind: StoreEvent.Kind, accepted: Bool
    ) {
        store { now in
            StoreEvent(
                at: now, key: key, client: client, operation: operation, token: token, kind: kind, accepted: accepted)
        }
    }

    /// Records an event from an external store, which supplies its own number for the order of execution.
    package func store(_ event: StoreEvent) {
        store { _ in event }
    }

    private func store(_ event: (Int64) -> StoreEvent) {
        fields.withLock { fields in
            let event = event(clock.now)
            fields.history.storeEvents.append(event)
            sink?(event.line)
        }
    }
}
