import Reactor

/// A lock that is held: valid until its deadline, and ordered among all its holders by a fencing token.
///
/// The lease is renewed while it is held. Past its ``deadline`` it is lost, whatever the servers say, and stays lost; others
/// may hold the name then. Hand the ``fencingToken`` to whatever you write to, and let it refuse smaller ones than it has
/// seen: then a holder that was paused past its deadline can do no harm.
///
/// A lease may be stored and passed on; it ends with ``release()`` or ``detach()``. One that is thrown away without them is released as well,
/// and reported in the log as a mistake.
public struct Lease: Sendable {
    let handle: LeaseHandle
    var state: LeaseState { handle.grant.state }
    private var now: Instant { handle.client.now }

    /// The name. For a lock over several names: the first.
    public var name: String { state.names[0].string }
    /// All names that the lease covers.
    public var names: [String] { state.names.map(\.string) }

    /// Greater than every token granted for any of the names before this acquire began, and never given out twice for any of them.
    /// Holders of different names may have the same token.
    ///
    /// If the lease was passed on inside the process (``RedisLocks/Configuration/handOff-swift.property``), its token
    /// is unique, too, but greater than those before it only while mutual exclusion held: see `docs/locks.md#hand-off`.
    ///
    /// Fits a JSON number: below 2^53 until the year 2255. Order needs no clocks as long as the server keeps its tokens
    /// (see the guarantee table in the documentation).
    public var fencingToken: Int64 { state.token }

    /// The instant until which the lease is valid if no more renewals succeed. It moves with each renewal.
    ///
    /// Computed as the start of the last successful attempt + ttl - drift, on a clock that goes on while the machine sleeps.
    public var deadline: ContinuousClock.Instant { state.deadline.onContinuousClock }

    /// How long the lease is valid if no more renewals succeed; zero when it is over.
    public var remaining: Duration {
        isValid ? max(state.deadline - now, .zero) : .zero
    }

    /// Whether the lease is held at this moment. Cheap: two clock reads and no message.
    public var isValid: Bool { state.status(at: now) == .held }

    /// Throws unless the lease is held at this moment: call it right before an effect.
    ///
    /// - Throws: ``LockError/Code/leaseLost(_:)`` or, after a release, ``LockError/Code/notHeld``.
    public func checkValid() throws(LockError) {
        switch state.status(at: now) {
        case .held: return
        case .lost(let reason): throw .lostLease(self, reason)
        case .released: throw .notHeldLease(names)
        }
    }

    /// Renewals, the early warning and the loss, from now on; ends with the lease.
    ///
    /// Every access makes a stream of its own. One that is not read keeps the latest 16 events.
    ///
    /// The lease of a `withLock` body ends after the body. So a body that waits for the stream's end would wait for itself:
    /// cancel the task that reads it when the work is done, as `async let` does by itself.
    public var events: AsyncStream<LeaseEvent> {
        let (stream, continuation) = AsyncStream.makeStream(of: LeaseEvent.self, bufferingPolicy: .bufferingNewest(16))
        let state = state
        let observer = state.addObserver { event in
            if let event { continuation.yield(event) } else { continuation.finish() }
        }
        continuation.onTermination = { _ in state.removeObserver(observer) }
        return stream
    }

    /// Waits until the lease is lost. `nil` when it was released instead, or when the waiting task is cancelled. In the body of
    /// a `withLock`, cancel that task when the work is done, as with ``events``.
    public func lost() async -> LeaseLossReason? {
        for await event in events {
            if case .lost(let reason) = event { return reason }
        }
        return nil
    }

    /// Gives the names back, or passes them on to the next task of this process. Goes through although the task is cancelled, and takes at most four node timeouts.
    ///
    /// - Throws: ``LockError/Code/notHeld`` when it was released before; ``LockError/Code/leaseLost(_:)`` when it had been lost
    ///   by then; ``LockError/Code/releaseUnconfirmed`` when too few nodes confirmed it: the names then expire within the ttl.
    public func release() async throws(LockError) {
        switch await handle.release(.confirmed) ?? .notHeld {
        case .released: return
        case .notHeld: throw .notHeldLease(names)
        case .lost(let reason): throw .lostLease(self, reason)
        case .unknown(let nodes):
            throw LockError(
                .releaseUnconfirmed,
                "The release of \(names.quoted) was not confirmed; the lock expires by itself within its ttl.",
                names: names, nodes: nodes)
        }
    }

    /// Ends the lease in this process, but leaves the lock held. Returns a handle with which any process can resume the lock once:
    /// see ``RedisLocks/acquire(_:resuming:ttl:)``.
    ///
    /// Nobody renews a detached lock, so it must be resumed within the time that was ``remaining``. Stop your work under the lease
    /// before you detach it. The call sends nothing to the servers, so under Redlock, prefer ``detach(wait:)``.
    ///
    /// - Throws: ``LockError/Code/misconfigured`` for the lease of a body, of several names, or of a name with a queue
    ///   (``LockMode``), which all stay held. Otherwise as ``checkValid()``.
    public func detach() async throws(LockError) -> LockHandle { try await unwrap(handle.detach(wait: nil)) }

    /// Writes the lease to the Redlock nodes that lack it, and then detaches it as ``detach()`` does.
    ///
    /// A contended lock is often granted by a bare majority. Without this repair, you could neither resume nor release it
    /// once one of those nodes has died. On any other topology, the call returns at once.
    ///
    /// - Parameter wait: How long to try. The lease is detached even if a node still lacks it by then.
    /// - Returns: The handle with which you resume or release the lock.
    /// - Throws: As ``detach()``. If a repair's response was lost, the call replaces the lock's value, so that the repair cannot
    ///   restore a spent handle. That may take another `connectTimeout`. If it fails, the call releases the lock and throws.
    public func detach(wait: Wait) async throws(LockError) -> LockHandle { try await unwrap(handle.detach(wait: wait)) }

    private func unwrap(_ result: DetachResult) throws(LockError) -> LockHandle {
        switch result {
        case .detached(let handle): return handle
        case .failed(let error):
            throw LockError(
                error.code,
                "Too few nodes confirmed the lock \(names.quoted) while it was detached. It is released, or expires "
                    + "within its ttl; acquire it again.", names: names, nodes: error.nodes)
        case .ended:
            try checkValid()
            throw .notHeldLease(names)
        case .refused(let reason):
            throw LockError(
                .misconfigured, "The lease on \(names.quoted) cannot be detached, because \(reason).", names: names)
        }
    }
}

/// ``Lease``, for code that has a `Lease` of its own: `RedisLocks.Lease` is looked up in the class, not in the module.
public typealias RedisLockLease = Lease

extension RedisLocks {
    /// The lease of a lock, where a type of the same name stands in the way.
    public typealias Lease = RedisLockLease
}

extension LockError {
    static func lostLease(_ lease: Lease, _ reason: LeaseLossReason, bodyError: (any Error)? = nil) -> LockError {
        let names = lease.names
        let advice =
            reason == .maximumHold
            ? " For longer work, raise `Configuration.maximumHold`, which is 1 h by default." : ""
        return LockError(
            .leaseLost(reason), "The lease on \(names.quoted) was lost: \(reason). Others may hold it now.\(advice)",
            names: names, nodes: reason == .expired ? lease.state.failedRenewal : [], bodyError: bodyError)
    }

    static func notHeldLease(_ names: [String]) -> LockError {
        LockError(.notHeld, "The lease on \(names.quoted) was released before, or detached.", names: names)
    }
}
