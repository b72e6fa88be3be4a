/// All that happens to reservations, in every process: ``ReservationService/feed``. Needs an ``OrderStore``.
///
/// A cursor never skips a committed event, and the events of a reservation come in their order.
public struct EventFeed: Sendable {
    let service: ReservationService

    private static let pollInterval: Duration = .milliseconds(200)

    /// The next events. A page that is not full may have more behind it.
    ///
    /// - Parameters:
    ///   - cursor: that of the last event or page; 0 for the store's beginning.
    ///   - limit: how many at most: 1 ... 1,000.
    ///   - wait: how long to wait if there are none: at most a day.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` for a cursor that the store has not reached.
    public func page(
        after cursor: Int64 = 0, limit: Int = 100, wait: Duration = .zero
    ) async throws(ReservationError) -> EventPage {
        let store = try service.caller.store(as: (any OrderStore).self)
        let end = ContinuousClock.now + min(max(wait, .zero), .seconds(86_400))
        var cursor = max(cursor, 0)
        while true {
            let page = try await service.caller.query("events") { [cursor] () async throws(StoreError) in
                try await store.events(after: cursor, limit: min(max(limit, 1), 1_000))
            }
            guard page.cursor >= cursor else {
                throw .invalid(
                    "/after",
                    "The cursor is \(cursor), and the feed ends at \(page.cursor): it is of another store, or this one was "
                        + "restored. Begin again at 0.")
            }
            guard page.events.isEmpty else { return page }
            if page.cursor == cursor {
                guard .now < end, (try? await Task.sleep(until: min(end, .now + Self.pollInterval))) != nil else {
                    return page
                }
            }
            cursor = page.cursor
        }
    }

    /// The events after `cursor`, past and future.
    public func events(after cursor: Int64 = 0) -> Events { Events(feed: self, cursor: cursor) }

    /// Waits through an outage of the store, and ends when its task is cancelled. Other errors are thrown.
    public struct Events: AsyncSequence, AsyncIteratorProtocol, Sendable {
        fileprivate let feed: EventFeed
        fileprivate var cursor: Int64
        fileprivate var unread: ArraySlice<ReservationEvent> = []

        /// Each begins at the same cursor.
        public func makeAsyncIterator() -> Events { self }

        /// Waits for the next event.
        public mutating func next() async throws(ReservationError) -> ReservationEvent? {
            while !Task.isCancelled {
                if let event = unread.popFirst() { return event }
                do throws(ReservationError) {
                    let page = try await feed.page(after: cursor, limit: 500, wait: .seconds(60))
                    (unread, cursor) = (page.events[...], page.cursor)
                } catch {
                    guard error.isRetryable, error.code != .closed else { throw error }
                    try? await Task.sleep(for: error.retryAfter ?? .seconds(1))
                }
            }
            return nil
        }
    }
}
