/// The way in which you hold a lock, which decides who can hold it with you and in which order waiters get it.
///
/// ```swift
/// // Any number of readers can hold the name together, but a writer holds it alone.
/// try await locks.withLock("doc:7", as: .shared) { lease in print(lease.fencingToken) }
/// try await locks.withLock("doc:7", as: .fair) { lease in try await save(fence: lease.fencingToken) }
/// ```
///
/// All modes except ``exclusive`` are *queued modes*. Redis keeps a queue for the name and admits requests in order of
/// arrival, so no request in the queue overtakes the first waiter. Under Redlock, that order is approximate.
///
/// At most 10,000 requests can wait for one name, and any further request gets ``LockError/Code/overloaded``. See
/// `docs/locks/modes.md` for the other limits.
public struct LockMode: Sendable, Hashable {
    let kind: LeaseKind

    /// The plain lock, which has one holder at a time. Calls without an `as:` argument use this mode.
    ///
    /// Waiting processes take turns, but their order is not guaranteed. If the name is held in a queued mode, a plain
    /// lock on that single name joins the queue.
    public static let exclusive = LockMode(kind: .exclusive)

    /// A fair lock, which has one holder at a time and admits waiters in order of arrival.
    public static let fair = LockMode(kind: .ticket(LockTicket()))

    /// A read lock, which you hold together with other readers, but never with an ``exclusive`` or ``fair`` holder.
    public static let shared = LockMode(kind: .ticket(LockTicket(limit: LockTicket.sharedLimit)))

    /// Returns the mode that takes permits from a semaphore.
    ///
    /// ```swift
    /// try await locks.withLock("gpu", as: .permits(2, of: 8)) { lease in try lease.checkValid() }
    /// ```
    ///
    /// You do not configure the limit in Redis, because each request brings its own. If callers disagree, the smallest
    /// limit among the holders and the new request applies.
    ///
    /// Redlock does not support a limit above 1, because holders with different majorities could together exceed it. In
    /// that case, or if an argument is out of range, the call that uses the mode throws
    /// ``LockError/Code/misconfigured``.
    ///
    /// - Parameters:
    ///   - count: the number of permits to take, from 1 to `limit`.
    ///   - limit: the total number of permits, at most 1,000,000,000.
    /// - Returns: a mode that you pass as the `as:` argument.
    public static func permits(_ count: Int = 1, of limit: Int) -> LockMode {
        // A semaphore's limit must not be mistaken for the special value that means `shared`.
        let limit = Int64(limit) == LockTicket.sharedLimit ? .max : Int64(limit)
        return LockMode(kind: .ticket(LockTicket(weight: Int64(count), limit: limit)))
    }

    /// Returns the mode of a candidate in a leader election.
    ///
    /// The mode works like ``fair``, except that observers see the holder as the ``Leader``, and that
    /// ``RedisLocks/Configuration/maximumHold`` does not apply. `withLeadership` uses this mode.
    ///
    /// - Parameter metadata: the text that observers see while this candidate leads, such as its address. It can have
    ///   up to 1,024 bytes of UTF-8.
    /// - Returns: a mode that you pass as the `as:` argument.
    public static func leader(metadata: String = "") -> LockMode {
        LockMode(kind: .ticket(LockTicket(role: .candidate, metadata: metadata)))
    }

    /// Makes `terms` ask for this mode.
    package func apply(to terms: inout LockTerms, nodes: Int) throws(LockError) {
        guard let ticket = kind.ticket else { return }
        if let flaw = flaw(of: ticket, nodes: nodes) {
            let names = terms.nameStrings
            throw LockError(.misconfigured, "The lock \(names.quoted) was asked for \(flaw)", names: names)
        }
        var times = terms.times
        if ticket.role == .candidate { times.maximumHold = nil }
        terms = terms.with(times: times, kind: kind)
    }

    private func flaw(of ticket: LockTicket, nodes: Int) -> String? {
        if ticket.metadata.utf8.count > 1024 {
            return "with \(ticket.metadata.utf8.count) bytes of metadata; use at most 1,024."
        }
        if self == .shared { return nil }
        if ticket.limit > 1_000_000_000 { return "with too high a limit of permits; use at most 1,000,000,000." }
        if ticket.weight < 1 || ticket.weight > ticket.limit {
            return
                "with \(ticket.weight) of \(ticket.limit) permits; ask for at least 1, and for no more than the limit."
        }
        guard nodes > 1, ticket.limit > 1 else { return nil }
        return "as a semaphore, which is unsound under Redlock: holders with different majorities may together exceed "
            + "the limit. Use one node, Sentinel or a Cluster."
    }
}
