/// A place in the queue of a name, as one attempt asks for it. `Scripts/queue.lua` has the rule of admission.
package struct LockTicket: Sendable, Hashable {
    package enum Role: String, Sendable {
        /// A plain lock that has met a queue.
        case plain
        case explicit
        /// Observers report its holder as the leader.
        case candidate
    }

    /// The script has the same limits.
    package static let mostWaiting = 10_000
    package static let batch = 100
    package static let sharedLimit: Int64 = 1 << 31

    package var weight: Int64
    package var limit: Int64
    package var role: Role
    package var metadata: String
    /// Sorts the queue: about the time of arrival, in microseconds. With 0 the server chooses it.
    package var number: Int64 = 0
    /// Counts the attempts under one owner value.
    package var attempt: Int64 = 0
    /// Whether it stays in the queue if it is not admitted.
    package var mayWait = true
    /// In a release: whether it keeps its place.
    package var yields = false
    /// Where its admission is published; empty for nowhere. Each node fills in its own.
    package var channel = ""

    package init(weight: Int64 = 1, limit: Int64 = 1, role: Role = .explicit, metadata: String = "") {
        self.weight = weight
        self.limit = limit
        self.role = role
        self.metadata = metadata
    }

    /// For a node that lacks a lease: its holder goes before all who wait there.
    mutating func prepareRepair() {
        (number, mayWait) = (1, false)
        if role == .plain { role = .explicit }
    }
}

/// What a node says of a ticket that it has not admitted.
package struct QueuePlace: Sendable, Equatable {
    package var number: Int64
    /// 1 for the first who waits.
    package var position: Int
    /// Milliseconds until a ticket or a plain lock expires, which nobody announces. 0: the script left work for its next run.
    package var nextExpiry: Int64
    /// Whether a plain lock has the name. Its release wakes no ticket.
    package var isShutOut: Bool
    /// Whether the admission will be published.
    package var isAnnounced: Bool
    /// Of one of those who hold the name.
    package var holderName: String?

    package init(
        number: Int64, position: Int, nextExpiry: Int64, isShutOut: Bool, isAnnounced: Bool, holderName: String? = nil
    ) {
        self.holderName = holderName
        self.number = number
        self.position = position
        self.nextExpiry = nextExpiry
        self.isShutOut = isShutOut
        self.isAnnounced = isAnnounced
    }
}
