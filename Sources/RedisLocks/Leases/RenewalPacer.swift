import HeapModule
import Reactor

/// Limits the renewals under way from the loss of a single server until the leases have caught up.
///
/// All leases are due when the server is back. Sent at once, they would overrun the connection, and time out.
struct RenewalPacer {
    private struct Entry: Comparable {
        let deadline: Instant
        let id: LockRequest.ID

        static func < (left: Entry, right: Entry) -> Bool { (left.deadline, left.id) < (right.deadline, right.id) }
    }

    /// A server answers this many requests within a fraction of their timeout.
    static let firstLimit: Int = 1024
    /// The limit grows by one after this many renewals, so that the leases also catch up on a distant server.
    static let renewalsPerStep: Int = 32

    /// How many renewals have succeeded since the pacing began; `nil` while there is no limit.
    private var renewals: Int?
    private var underWay: Int = 0
    private var postponed: Heap<Entry> = Heap()

    private var hasRoom: Bool { renewals.map { underWay < Self.firstLimit + $0 / Self.renewalsPerStep } ?? true }

    mutating func begin() { renewals = 0 }

    /// Returns whether the lease may be renewed now. Otherwise ``next()`` returns it later.
    mutating func admit(_ id: LockRequest.ID, deadline: Instant) -> Bool {
        if !hasRoom { postponed.insert(Entry(deadline: deadline, id: id)) }
        return hasRoom
    }

    mutating func sent() { underWay += 1 }

    mutating func answered(isRenewed: Bool) {
        underWay -= 1
        guard isRenewed else { return }
        renewals = postponed.isEmpty ? nil : renewals.map { $0 + 1 }
    }

    /// Takes the postponed lease that is nearest to its deadline, if there is room for it.
    mutating func next() -> LockRequest.ID? { hasRoom ? postponed.popMin()?.id : nil }
}
