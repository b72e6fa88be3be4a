extension EventFeed {
    /// How far a consumer has come, according to the store. See ``EventFeed/status(ofConsumer:)``.
    public struct ConsumerStatus: Sendable, Hashable {
        /// The stored bookmark, after which the consumer continues.
        public let bookmark: String
        /// The first event after the bookmark, or `nil` if the consumer has caught up.
        public let oldestWaitingEvent: ReservationEvent?
    }

    /// Returns a consumer's bookmark and its oldest waiting event. You can call this in any process, without Redis.
    ///
    /// - Parameter name: the consumer's name.
    /// - Returns: the status, or `nil` if the store has no consumer of this name.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if the store has lost the bookmark's part of its history.
    ///   It can also throw the common errors that ``ReservationService`` lists.
    public func status(ofConsumer name: String) async throws(ReservationError) -> ConsumerStatus? {
        guard let position = try await keeper(of: name).read() else { return nil }
        let next: EventPage = try await page(after: position.bookmark, limit: 1)
        return ConsumerStatus(bookmark: position.bookmark, oldestWaitingEvent: next.events.first)
    }

    /// Moves a consumer's bookmark, to skip events or to handle them again.
    ///
    /// The leader follows within a few seconds, and cancels a handler that is running. See
    /// `docs/reservations/events.md#a-stalled-consumer`.
    ///
    /// - Parameters:
    ///   - name: the consumer's name.
    ///   - expected: the bookmark that ``status(ofConsumer:)`` has returned.
    ///   - bookmark: the bookmark of the last event that counts as handled, or `"0"` for the beginning of the feed.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if the store has no such consumer, if its bookmark is no
    ///   longer `expected`, or if the feed does not contain `bookmark`. It can also throw the common errors that
    ///   ``ReservationService`` lists.
    public func moveConsumer(_ name: String, from expected: String, to bookmark: String) async throws(ReservationError)
    {
        try await keeper(of: name).move(from: expected, to: bookmark)
    }

    private func keeper(of name: String) throws(ReservationError) -> BookmarkKeeper {
        BookmarkKeeper(
            feed: self, store: try service.caller.store(as: (any ConsumerStore).self), name: name, start: .beginning,
            logger: service.caller.telemetry.logger)
    }
}
