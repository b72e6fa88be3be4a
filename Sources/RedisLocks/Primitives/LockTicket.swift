/// A place in the queue of a name, as one attempt asks for it. `Scripts/Parts/admission.lua` has the rules.
package struct LockTicket: Sendable, Hashable {
    package enum Role: String, Sendable {
        /// A plain lock that has joined an existing queue.
        case plain
        case explicit
        /// Observers report its holder as the leader.
        case candidate
    }

    /// The scripts have the same limits.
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
    /// Whether the ticket stays in the queue if it is not admitted.
    package var mayWait = true
    /// Whether the ticket keeps its place in the queue when it is released.
    package var yields = false
    /// The channel on which the admission is published, or empty for none. Each node fills in its own channel.
    package var channel = ""

    package init(weight: Int64 = 1, limit: Int64 = 1, role: Role = .explicit, metadata: String = "") {
        self.weight = weight
        self.limit = limit
        self.role = role
        self.metadata = metadata
    }

    /// Prepares the ticket to restore a lease on a node that lacks it. The holder goes ahead of all waiters there.
    mutating func prepareRepair() {
        number = 1
        mayWait = false
        if role == .plain { role = .explicit }
    }
}

/// What a node says of a ticket that it has not admitted.
package struct QueuePlace: Sendable, Equatable {
    package var number: Int64
    /// The first waiter has position 1.
    package var position: Int
    /// Milliseconds until a ticket or a plain lock expires, which nobody announces. 0: the script left work for its next run.
    package var nextExpiry: Int64
    /// Whether a plain lock has the name. Its release wakes no ticket.
    package var isShutOut: Bool
    /// Whether the admission will be published.
    package var isAnnounced: Bool
    /// The name of one of the current holders.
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
