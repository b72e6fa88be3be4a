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
        /// It took the place of ``Reservation/replaces``, by a change or a partial return. That one's end has no event.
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

    /// Later events have greater ones, with gaps. Keep it to go on after this event.
    public let cursor: Int64
    /// What happened.
    public let kind: Kind
    /// As it stands now: its state may be a later one, but its lines never change.
    public let reservation: Reservation
    /// See ``LedgerEntry/actor``.
    public let actor: String
    /// When, by the store's clock.
    public let at: Date

    /// Whether it is a ``Kind/changed`` that gave back sold units, and no change of a hold.
    public var isPartialReturn: Bool { kind == .changed && reservation.isRestOfReturn }

    /// For stores, and for tests of code that handles events.
    public init(cursor: Int64, kind: Kind, reservation: Reservation, actor: String, at: Date) {
        (self.cursor, self.kind, self.reservation, self.actor, self.at) = (cursor, kind, reservation, actor, at)
    }
}

/// Events, and where to go on.
public struct EventPage: Sendable, Hashable {
    /// The oldest first.
    public let events: [ReservationEvent]
    /// For the next page. It may move on without events.
    public let cursor: Int64

    /// For stores.
    public init(events: [ReservationEvent], cursor: Int64) {
        (self.events, self.cursor) = (events, cursor)
    }

    /// One ledger entry for each reservation and phase: the same one at every read.
    package typealias Step = (
        sequence: Int64, kind: LedgerEntry.Kind, reservation: Reservation, actor: String, at: Date
    )

    /// The feed is a view of the ledger: it costs no write, and has what older programs did.
    ///
    /// - Parameter end: how far the ledger was read if there were fewer steps than `limit`.
    package init(_ steps: [Step], after cursor: Int64, limit: Int, end: Int64) {
        self.cursor = steps.count < limit ? end : steps.last?.sequence ?? cursor
        events = steps.compactMap { step in
            Self.kind(of: step).map {
                ReservationEvent(
                    cursor: step.sequence, kind: $0, reservation: step.reservation, actor: step.actor, at: step.at)
            }
        }
    }

    /// `nil` for a step that is a part of another's event.
    private static func kind(of step: Step) -> ReservationEvent.Kind? {
        let reservation = step.reservation
        let isLate = reservation.replaces == reservation.id.replacement
        let isChange = reservation.replaces != nil && !isLate
        return switch step.kind {
        case .stock: nil
        case .hold: isLate ? nil : isChange ? .changed : .held
        case .confirm: reservation.isRestOfReturn ? nil : .confirmed
        case .cancel: reservation.replacedBy == nil ? .cancelled : nil
        case .return: reservation.replacedBy == nil ? .returned : nil
        case .expire: .expired
        }
    }
}
