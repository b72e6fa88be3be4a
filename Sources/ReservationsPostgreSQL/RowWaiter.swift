import Reservations

/// Runs a statement that may wait for locked rows, without letting such statements take the last connections.
///
/// The pool lends only some connections for a long wait. While all of those are blocked, a statement gets another one on the
/// condition that it does not wait. If it does find its rows locked, it is tried again after a pause, until its lock timeout is over.
struct RowWaiter {
    let client: PostgreSQLClient

    /// - Parameter lockTimeout: how long to wait for locked rows, or `nil` for the store's lock timeout.
    func write(
        _ statement: Statement, followedBy others: [Statement] = [], isUrgent: Bool = false,
        lockTimeout: Duration? = nil
    ) async throws(DatabaseError) -> Rows {
        var deadline: ContinuousClock.Instant?
        var pause: Duration = .milliseconds(50)
        while true {
            let (result, didWait) = await client.write(
                statement, followedBy: others, isUrgent: isUrgent, lockTimeout: lockTimeout)
            let isBlocked: Bool =
                switch result {
                // The functions return `inProgress` when their wait for an idempotency key times out.
                case .success(let rows): rows.count == 1 && rows[0, 0] == "inProgress"
                case .failure(let error): error.sqlState == "55P03" && !error.effectIsUnknown
                }
            guard isBlocked, !didWait else { return try result.get() }
            let end = deadline ?? .now + (lockTimeout ?? client.configuration.lockTimeout)
            guard .now < end else { return try result.get() }
            deadline = end
            // If the task is cancelled, the next attempt fails.
            try? await Task.sleep(until: min(end, .now + pause * Double.random(in: 0.5...1)))
            pause = min(pause * 3, .seconds(1))
        }
    }
}
