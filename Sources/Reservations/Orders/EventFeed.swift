/// Reports what happens to reservations in all processes. Get it from ``ReservationService/feed``. It needs an ``OrderStore``.
///
/// The feed never skips a committed event, and the events of a reservation come in their order. To continue later, store the
/// ``ReservationEvent/bookmark`` of the last event that you have handled.
public struct EventFeed: Sendable {
    let service: ReservationService

    private static let pollInterval: Duration = .milliseconds(200)

    /// Returns the events that follow a bookmark. Even if the page is not full, more events may follow it.
    ///
    /// - Parameters:
    ///   - bookmark: the bookmark of the last event or page that you have handled, or `"0"` for the store's beginning.
    ///   - limit: the greatest number of events to return, from 1 to 1,000.
    ///   - wait: how long to wait if there are no events, up to a day.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if the text is no bookmark, or if the store has lost that part of
    ///   its history in a restore or a failover.
    public func page(
        after bookmark: String, limit: Int = 100, wait: Duration = .zero
    ) async throws(ReservationError) -> EventPage {
        guard let start = Bookmark(bookmark) else {
            throw .invalid(
                "/after",
                "This is neither a bookmark nor a cursor. Pass the bookmark of an event or a page unchanged, or 0.")
        }
        return try await page(from: start, limit: limit, wait: wait)
    }

    /// Returns the events that follow a numeric cursor. Prefer a bookmark: after a restore, a cursor can skip events.
    ///
    /// - Parameters:
    ///   - cursor: the cursor of the last event or page that you have handled, or 0 for the store's beginning.
    ///   - limit: the greatest number of events to return, from 1 to 1,000.
    ///   - wait: how long to wait if there are no events, up to a day.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` for a cursor that the store has not reached.
    public func page(
        after cursor: Int64 = 0, limit: Int = 100, wait: Duration = .zero
    ) async throws(ReservationError) -> EventPage {
        try await page(from: Bookmark(cursor: cursor), limit: limit, wait: wait)
    }

    private func page(from start: Bookmark, limit: Int, wait: Duration) async throws(ReservationError) -> EventPage {
        try await service.caller.telemetry.trace("events") { () async throws(ReservationError) in
            try await poll(from: start, limit: limit, wait: wait)
        }
    }

    private func poll(from start: Bookmark, limit: Int, wait: Duration) async throws(ReservationError) -> EventPage {
        let deadline = ContinuousClock.now + min(max(wait, .zero), .seconds(86_400))
        var position = start
        while true {
            guard var page = try await read(after: position, limit: min(max(limit, 1), 1_000)) else {
                guard position != start else { throw Self.lost(start) }
                // Only entries without events were lost, and the caller has not seen those.
                position = start
                continue
            }
            guard page.events.isEmpty else { return page }
            if page.cursor > position.sequence {
                position = page.end ?? Bookmark(cursor: page.cursor)
                continue
            }
            page.end = page.end ?? start
            guard .now < deadline, (try? await Task.sleep(until: min(deadline, .now + Self.pollInterval))) != nil else {
                return page
            }
        }
    }

    /// `nil` if the store's history does not contain the position.
    private func read(after position: Bookmark, limit: Int) async throws(ReservationError) -> EventPage? {
        let store = try service.caller.store(as: (any OrderStore).self)
        return try await service.caller.query("events", isTraced: false) { () async throws(StoreError) -> EventPage? in
            let page = try await store.events(after: position.sequence, limit: limit)
            guard page.cursor >= position.sequence else { return nil }
            if page.end == position { return page }
            // The check comes last, so that it also notices a failover just before the page was read.
            return try await position.isValid(in: store) ? page : nil
        }
    }

    private static func lost(_ start: Bookmark) -> ReservationError {
        .invalid(
            "/after",
            "The feed does not contain this \(start.isPlainCursor ? "cursor" : "bookmark"): the store was restored, a standby "
                + "that lagged has taken over, or it belongs to another store. Continue from an earlier bookmark or from 0, "
                + "and skip the events that you have handled. Sales since the backup or the failover are lost: book them again."
        )
    }

    /// Returns the past and future events that follow a bookmark. The sequence throws if the store has lost that bookmark.
    public func events(after bookmark: String) -> Events { Events(feed: self, bookmark: bookmark) }

    /// Returns the past and future events that follow a numeric cursor, by default all events.
    public func events(after cursor: Int64 = 0) -> Events { events(after: Bookmark(cursor: cursor).text) }

    /// Waits through an outage of the store, and ends when its task is cancelled. It throws other errors, also if a restore
    /// removes events that it has delivered.
    public struct Events: AsyncSequence, AsyncIteratorProtocol, Sendable {
        fileprivate let feed: EventFeed
        fileprivate var bookmark: String
        fileprivate var unread: ArraySlice<ReservationEvent> = []
        /// The first read does not wait, so that a plain cursor becomes a bookmark at once.
        fileprivate var wait = Duration.zero

        /// Every iterator begins at the same place.
        public func makeAsyncIterator() -> Events { self }

        /// Waits for the next event.
        public mutating func next() async throws(ReservationError) -> ReservationEvent? {
            while !Task.isCancelled {
                if let event = unread.popFirst() { return event }
                do throws(ReservationError) {
                    let page = try await feed.page(after: bookmark, limit: 500, wait: wait)
                    unread = page.events[...]
                    bookmark = page.bookmark
                    wait = .seconds(60)
                } catch {
                    guard error.isRetryable, error.code != .closed else { throw error }
                    try? await Task.sleep(for: error.retryAfter ?? .seconds(1))
                }
            }
            return nil
        }
    }
}
