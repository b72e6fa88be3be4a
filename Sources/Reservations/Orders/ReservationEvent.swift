#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// What happened to a reservation.
public struct ReservationEvent: Sendable, Hashable, Codable {
    /// What happened. New cases may come: always have a `default`.
    public enum Kind: String, Sendable, Hashable, Codable, CaseIterable {
        /// It was made.
        case held
        /// It took the place of ``Reservation/replaces``, by a change, a partial return or an exchange. That one's end has no event.
        case changed
        /// It was sold. After a late confirmation this is its first event, and ``Reservation/replaces`` is the hold.
        case confirmed
        /// It was given back before it was confirmed.
        case cancelled
        /// Its time ran out, and its units were freed.
        case expired
        /// All of it was given back after it was confirmed.
        case returned
    }

    /// The event's number. Later events have greater numbers, with gaps. To continue after this event, prefer ``bookmark``.
    public let cursor: Int64
    /// What happened.
    public let kind: Kind
    /// As it stands now: its state may be a later one, but its lines never change.
    public let reservation: Reservation
    /// See ``LedgerEntry/actor``.
    public let actor: String
    /// When, by the store's clock.
    public let at: Date

    /// Opaque, URL-safe text that you store to continue after this event. Unlike a cursor, it is refused if the store has
    /// lost the event in a restore.
    public var bookmark: String { Bookmark(self).text }

    /// Whether it is a ``Kind/changed`` that gave back sold units, and no change of a hold.
    public var isPartialReturn: Bool { kind == .changed && reservation.continuesSale && !reservation.isExchange }

    /// Whether it is a ``Kind/changed`` by which the buyer got other sold units in place of the earlier ones.
    public var isExchange: Bool { kind == .changed && reservation.isExchange }

    /// For stores, and for tests of code that handles events.
    public init(cursor: Int64, kind: Kind, reservation: Reservation, actor: String, at: Date) {
        (self.cursor, self.kind, self.reservation, self.actor, self.at) = (cursor, kind, reservation, actor, at)
    }
}

/// Events, and where to go on.
public struct EventPage: Sendable, Hashable {
    /// The oldest first.
    public let events: [ReservationEvent]
    /// The number up to which the feed was read. It may advance without events. To read the next page, prefer ``bookmark``.
    public let cursor: Int64
    /// The last ledger entry up to the cursor, if the store has named it.
    var end: Bookmark?

    /// Opaque, URL-safe text that you pass as `after` to read the next page.
    public var bookmark: String { (end ?? Bookmark(cursor: cursor)).text }

    /// For stores.
    public init(events: [ReservationEvent], cursor: Int64) {
        (self.events, self.cursor) = (events, cursor)
        end = events.last.map(Bookmark.init)
    }

    /// One ledger entry for each reservation and phase: the same one at every read.
    package typealias Step = (
        sequence: Int64, kind: LedgerEntry.Kind, reservation: Reservation, actor: String, at: Date
    )

    /// The feed is a view of the ledger: it costs no write, and has what older programs did.
    ///
    /// - Parameter end: the entry up to which the ledger was read if there were fewer steps than `limit`.
    package init(_ steps: [Step], after cursor: Int64, limit: Int, end: Bookmark) {
        let last = steps.last.map { Bookmark(sequence: $0.sequence, reservation: $0.reservation.id, at: $0.at) }
        self.end = steps.count < limit ? end : last
        self.cursor = self.end?.sequence ?? cursor
        events = steps.compactMap { step in
            Self.kind(of: step).map {
                ReservationEvent(
                    cursor: step.sequence, kind: $0, reservation: step.reservation, actor: step.actor, at: step.at)
            }
        }
    }

    /// A page without events. `end` is the last entry up to `cursor`, which may lie in a gap.
    package init(emptyAt cursor: Int64, end: Bookmark) {
        events = []
        self.cursor = cursor
        self.end = end
    }

    /// `nil` for a step that is a part of another's event.
    private static func kind(of step: Step) -> ReservationEvent.Kind? {
        let reservation = step.reservation
        let isLate = reservation.replaces == reservation.id.replacement
        let isChange = reservation.replaces != nil && !isLate
        return switch step.kind {
        case .stock: nil
        case .hold: isLate ? nil : isChange ? .changed : .held
        case .confirm: reservation.continuesSale ? nil : .confirmed
        case .cancel: reservation.replacedBy == nil ? .cancelled : nil
        case .return: reservation.replacedBy == nil ? .returned : nil
        case .expire: .expired
        }
    }
}
