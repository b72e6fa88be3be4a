import Logging
import RedisLocks

/// Loads and saves one consumer's position in the store.
struct BookmarkKeeper: Sendable {
    let feed: EventFeed
    let store: any ConsumerStore
    let name: String
    let start: EventFeed.Consumer.Start
    let logger: Logger

    private var caller: StoreCaller { feed.service.caller }

    /// Returns the stored position. If there is none, it first stores the consumer's start.
    func load() async throws(ReservationError) -> ConsumerPosition {
        if let position = try await read() { return position }
        let first: ConsumerPosition = ConsumerPosition(bookmark: try await firstBookmark(), token: 0)
        if try await save(first, replacing: nil) {
            logger.notice("A new consumer of the feed begins", metadata: ["bookmark": "\(first.bookmark)"])
        }
        guard let position = try await read() else { throw Self.unsaved(first.bookmark) }
        return position
    }

    /// Writes the token and returns the bookmark, so that a leader whose token is refused handles no event.
    func takeOver(token: Int64) async throws -> String {
        let stored: ConsumerPosition = try await load()
        guard stored.token <= token else { throw StaleFence(token: token, seen: stored.token) }
        let own: ConsumerPosition = ConsumerPosition(bookmark: stored.bookmark, token: token)
        guard try await save(own, replacing: stored.bookmark) else { throw Self.unsaved(stored.bookmark) }
        return stored.bookmark
    }

    /// Keeps the stored token, so that a former leader stays fenced off.
    func move(from expected: String, to bookmark: String) async throws(ReservationError) {
        do {
            _ = try await feed.page(after: bookmark, limit: 1)
        } catch {
            guard case .invalidRequest = error.code else { throw error }
            throw .invalid("/to", "`to` is not a bookmark of this store. Pass that of an event or a page, or 0.")
        }
        // An election between the read and the save changes only the token.
        for attempt in 0..<5 {
            guard let stored = try await read() else {
                throw .invalid("/name", "The store has no consumer of this name. Pass the name that it runs under.")
            }
            // The response to the last save may have been lost.
            if attempt > 0, stored.bookmark == bookmark { return }
            guard stored.bookmark == expected else {
                throw .invalid(
                    "/from", "The consumer's bookmark is \(stored.bookmark) now. Read its status, and decide again.")
            }
            if try await save(ConsumerPosition(bookmark: bookmark, token: stored.token), replacing: expected) { return }
        }
        throw Self.unsaved(bookmark)
    }

    /// Returns `false` if the store has another bookmark or a greater token, or has lost the new bookmark's entry.
    func save(_ position: ConsumerPosition, replacing previous: String?) async throws(ReservationError) -> Bool {
        try await caller.query("consume", isTraced: false) { () async throws(StoreError) in
            guard let bookmark = Bookmark(position.bookmark) else { return false }
            var entry: LedgerEntry? = try await store.ledger(ofItem: nil, after: bookmark.sequence - 1, limit: 1).first
            if entry.map(Bookmark.init) != bookmark {
                // A plain cursor has no entry, nor has an event of a store that numbers them apart from its ledger.
                guard try await bookmark.isValid(in: store) else { return false }
                entry = nil
            }
            return try await store.save(position, ofConsumer: name, replacing: previous, requiring: entry)
        }
    }

    private static func unsaved(_ bookmark: String) -> ReservationError {
        ReservationError(
            .busy,
            "The store did not accept the consumer's bookmark \(bookmark). If that lasts, check that no policy hides its row "
                + "in reservation_feed_consumer. If the feed lacks this bookmark, go back to an earlier one with `moveConsumer`."
        )
    }

    func read() async throws(ReservationError) -> ConsumerPosition? {
        try await caller.query("consume", isTraced: false) { () async throws(StoreError) in
            try await store.position(ofConsumer: name)
        }
    }

    private func firstBookmark() async throws(ReservationError) -> String {
        switch start {
        case .beginning: return "0"
        case .bookmark(let text):
            // This throws if the bookmark belongs to another store.
            _ = try await feed.page(after: text, limit: 1)
            return text
        case .now:
            return try await caller.query("consume", isLimited: false) { () async throws(StoreError) in
                "\(try await store.currentCursor())"
            }
        }
    }
}
