import Reactor
import Synchronization

/// A lock that was taken: what all copies of its ``Lease`` share. When the last one goes without a release, the names are given back all
/// the same.
///
/// A single object for the grant, the lease and its release: to make one and to throw it away takes a hundredth of a lock's time.
package final class Grant: Sendable {
    package let id: UInt64
    package let state: LeaseState
    /// When the names were taken, or passed on.
    private let began: Instant
    package let attempts: Int
    package let waited: Duration
    /// How many times several nodes were asked again, for later tokens.
    package let tokenRounds: Int
    /// Empty where nobody wants to know (``LockRuntime/timesNodes``).
    package let nodes: [NodeTiming]
    /// The previous holder in this process, if the lease was passed on by it: then no node was asked.
    package let predecessor: UInt64?
    /// Passes the lease on to the next local waiter.
    package let relay: Relay?

    /// The client, which lives as long as its leases do; `nil` until a task has taken the grant.
    ///
    /// Guard: written once, by that task, before anybody else has the grant.
    nonisolated(unsafe) private var core: LockCore?
    private let isReleased = Atomic<Bool>(false)
    /// Waits for the release.
    ///
    /// Guard: written by the one call that releases, before the engine gets to know of it.
    nonisolated(unsafe) private var task: UnsafeContinuation<ReleaseResult, Never>?
    /// Guard: written once, by the engine, and read after its turn by the same thread.
    nonisolated(unsafe) private var result = ReleaseResult.released

    init(
        id: UInt64, state: LeaseState, at now: Instant, attempts: Int, waited: Duration, tokenRounds: Int = 0,
        nodes: [NodeTiming] = [], predecessor: UInt64? = nil, relay: Relay?
    ) {
        self.id = id
        self.state = state
        began = now
        self.attempts = attempts
        self.waited = waited
        self.tokenRounds = tokenRounds
        self.nodes = nodes
        self.predecessor = predecessor
        self.relay = relay
    }

    deinit {
        guard let core, claimRelease() else { return }
        let (engine, id, relay) = (core.engine, id, relay)
        engine.runtime.reactor.execute { engine.assumeIsolated { $0.abandon(id, relay) } }
    }

    /// From now on, the grant is the client's, and is given back when it is thrown away.
    func belongs(to core: LockCore) { self.core = core }

    var client: LockCore {
        guard let core else { preconditionFailure("A lease is used that no client has taken.") }
        return core
    }

    var now: Instant { client.engine.runtime.timers.now }
    /// For how long the lease has been held.
    var held: Duration { now - began }
    /// Made when it is asked for: most holders know what they asked for.
    var names: [String] { state.names.map(\.string) }

    /// Whether this call is the one that releases.
    func claimRelease() -> Bool { !isReleased.exchange(true, ordering: .relaxed) }

    // MARK: A task that waits for the release

    /// Closures that capture nothing but the grant take no memory.
    func release(by task: UnsafeContinuation<ReleaseResult, Never>) {
        self.task = task
        client.engine.runtime.reactor.execute { self.enterEngine() }
    }

    private func enterEngine() {
        client.engine.assumeIsolated(with: self) { engine, grant in
            engine.finish(grant.id, grant.relay) { grant.complete($0) }
        }
    }

    private func complete(_ result: ReleaseResult) {
        self.result = result
        client.engine.tell { self.task?.resume(returning: self.result) }
    }
}
