/// The timeouts of a service that are not settings. Tests lengthen them, so that a stalled machine does not look like a
/// store that hangs.
package struct ServiceTimers: Sendable {
    /// How long a call that was cancelled at its deadline may take to learn whether it had an effect.
    package var deadlineGrace: Duration = .seconds(4)
    /// How long a cancelled caller waits for the outcome of its withdrawal from a waiting line.
    package var withdrawalTimeout: Duration = .seconds(2)
    /// How long a read of the stock waits for its sweep, at most.
    package var sweepTimeout: Duration = .seconds(2)
    /// How long a consumer that stops waits for the last save of its bookmark.
    package var lastSaveTimeout: Duration = .seconds(2)

    package init() {}
}
