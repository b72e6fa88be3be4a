import Logging
import Reactor
import ServiceLifecycle

/// Distributed locks on Redis: leases with fencing tokens.
///
/// ```swift
/// let locks = try RedisLocks(.node("redis://localhost:6379"))
/// try await locks.withLock("seat:A12", ttl: .seconds(10), wait: .seconds(2)) { lease in
///     try await store.hold(seat, fence: lease.fencingToken)
/// }
/// ```
///
/// It connects with the first request. One client serves a whole process: any number of tasks share its thread, and its
/// connections to each node. Run it as a ServiceLifecycle `Service`, use ``with(_:configuration:logger:isolation:_:)``,
/// or call ``shutdown()`` when it is done; a client that is thrown away closes its connections by itself.
///
/// A client belongs to the process that made it: after a `fork` without `exec`, the child must not use it.
///
/// A lease gives efficiency and order, as long as its assumptions hold; its fencing token, checked by the store that is
/// written to, gives safety. `docs/guarantees.md` says what is promised, and when a promise ends.
public final class RedisLocks: Service, Sendable {
    let client: LockClient
    /// See ``Configuration/maximumNamesPerLock``: for callers that must refuse too many names before they ask.
    package let maximumNamesPerLock: Int
    package let isCluster: Bool
    /// See ``Configuration/maximumHold``: for long-running holders that must release before it ends.
    package var maximumHold: Duration? { client.configuration.maximumHold }
    package var engine: LockEngine { client.engine }

    /// Makes a client. It connects with the first request, or with ``connect()``.
    ///
    /// - Parameters:
    ///   - nodes: the Redis servers: ``LockNodes/node(_:isDurable:)``, ``LockNodes/sentinel(_:)``,
    ///     ``LockNodes/cluster(_:)`` or ``LockNodes/redlock(_:)-([String])``.
    ///   - configuration: how locks behave.
    ///   - logger: gets what happens in the background: lost leases, failing renewals, connections. Silent by default.
    /// - Throws: ``LockError/Code/misconfigured`` for a URL or a configuration that cannot work.
    public init(
        _ nodes: LockNodes,
        configuration: Configuration = Configuration(),
        logger: Logger = Logger(label: "redis-locks", factory: { _ in SwiftLogNoOpLogHandler() })
    ) throws(LockError) {
        try nodes.check()
        try configuration.check(nodes: nodes.nodes.count)
        let factory = try NodeFactory(nodes, configuration: configuration)
        let reactor = try Self.makeReactor()
        var runtime = LockRuntime(reactor: reactor, timers: reactor) { factory.makeNodes(on: reactor) }
        runtime.hasFailoverGuard = factory.rules != nil
        runtime.timesNodes = LockMetrics.areCollected
        runtime.tellsOfSuccess = LockMetrics.areCollected || logger.logLevel <= .debug
        maximumNamesPerLock = configuration.maximumNamesPerLock
        isCluster = nodes.isCluster
        client = try LockClient(
            configuration: configuration, nodes: nodes.nodes.count, logger: logger, runtime: runtime)
    }

    /// For tests: other nodes, another clock.
    package init(nodes: Int, configuration: Configuration, logger: Logger, runtime: LockRuntime) throws(LockError) {
        try configuration.check(nodes: nodes)
        maximumNamesPerLock = configuration.maximumNamesPerLock
        isCluster = false
        client = try LockClient(configuration: configuration, nodes: nodes, logger: logger, runtime: runtime)
    }

    private static func makeReactor() throws(LockError) -> Reactor {
        do {
            return try Reactor()
        } catch {
            throw LockError(
                .misconfigured, "The lock client cannot be created: \(error); raise the limit of open files.")
        }
    }

    // MARK: Life

    /// Makes a client, passes it to `body`, and shuts it down afterwards.
    ///
    /// - Throws: what ``init(_:configuration:logger:)`` and `body` throw.
    public static func with<Result>(
        _ nodes: LockNodes,
        configuration: Configuration = Configuration(),
        logger: Logger = Logger(label: "redis-locks", factory: { _ in SwiftLogNoOpLogHandler() }),
        isolation: isolated (any Actor)? = #isolation,
        _ body: (RedisLocks) async throws -> sending Result
    ) async throws -> sending Result {
        let locks = try RedisLocks(nodes, configuration: configuration, logger: logger)
        let result: Result
        do {
            result = try await body(locks)
        } catch {
            await locks.shutdown()
            throw error
        }
        await locks.shutdown()
        return result
    }

    /// Connects to the nodes and probes them: version, role, eviction policy, permissions. A server without an append-only
    /// file may serve, and is mentioned in the log: see `docs/guarantees.md`.
    ///
    /// Not needed before the first lock, but useful at start-up, as it finds configuration errors early. A minority of
    /// nodes that cannot serve is tolerated, and only logged; so is a shard of a Cluster that is away. Under the failover guard it
    /// also counts the replicas.
    ///
    /// - Throws: ``LockError/Code/misconfigured``, ``LockError/Code/quorumUnreachable``, ``LockError/Code/closed``.
    public func connect() async throws(LockError) {
        try await Administrator(client: client).connect()
    }

    /// Connects, then serves until the service group shuts down gracefully or the task is cancelled, then ``shutdown()``.
    ///
    /// Nodes that cannot be reached yet do not end it; a configuration that cannot work does.
    ///
    /// Tell the group which signals shut it down, as in `gracefulShutdownSignals: [.sigterm, .sigint]`. By default none
    /// does: SIGTERM then kills the process, and the locks that it held stay until their ttl ends. A group ends its services in
    /// reverse order, so name this client before the services that use it: their bodies then end by themselves, and are not
    /// cancelled. The group waits for them: put long ones into `cancelWhenGracefulShutdown`.
    ///
    /// - Throws: ``LockError/Code/misconfigured``.
    public func run() async throws {
        do {
            try await connect()
        } catch  where error.code == .quorumUnreachable {
            client.observer.log(.warning, "Lock nodes cannot be reached yet", ["error": "\(error)"])
        } catch  where error.code == .closed {
            // By a shutdown that came before, or meanwhile.
            return
        } catch {
            await shutdown()
            throw error
        }
        try? await gracefulShutdown()
        await shutdown()
    }

    /// Ends the client: waiting tasks get ``LockError/Code/closed``, held leases are lost, their bodies cancelled and awaited
    /// for at most ``Configuration/shutdownGrace``, their names released, and the connections closed. Idempotent.
    /// The names of a body that goes on after the grace are not released, for it may still work under them: they expire after
    /// their ttl.
    /// A lease without a body (``acquire(_:ttl:wait:)-(String,_,_)``) is given up at once: end the work under it before.
    /// Inside a body it waits for that body's cancellation to take effect, for as long as the grace lasts: call it elsewhere.
    public func shutdown() async {
        await client.shutdown()
    }

    // MARK: Locks

    /// Waits for the lock `name`, runs `body` under it, and releases it.
    ///
    /// The lease is renewed every third of the ttl while `body` runs, for up to ``Configuration/maximumHold``: 1 h by
    /// default. For longer work, raise that limit. If the lease is lost, this method cancels `body`'s task, waits until
    /// it has ended, and throws. A body that ignores cancellation goes on working without the lock: check
    /// ``Lease/isValid`` before effects, and let the store check ``Lease/fencingToken``.
    ///
    /// `body` is isolated like its caller, and may use whatever the caller may. It runs in a child task: when the caller is cancelled,
    /// so is `body`, and the lock is released when it has ended. A lost lease cancels only `body`. Locks are
    /// not reentrant: to ask for a name inside its own body is an error.
    ///
    /// - Parameters:
    ///   - name: 1 to 512 bytes of UTF-8 without control characters, not ending in `:fence`, and not beginning with
    ///     `redis-locks:`; the Redis key of the lock is this name. Braces may enclose one hash tag, as in `seat:{hall}:A12`.
    ///   - ttl: how long a crashed holder blocks others; ``Configuration/ttl`` by default.
    ///   - wait: how long to wait for it; ``Configuration/wait`` by default.
    ///   - release: whether to wait for the servers' answer to the release; see ``ReleaseMode``.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: what to do under the lock.
    /// - Returns: what `body` returns.
    /// - Throws: what `body` throws; `CancellationError` when the task was cancelled while waiting; ``LockError`` with
    ///   ``LockError/Code/waitTimedOut``, ``LockError/Code/quorumUnreachable``, ``LockError/Code/leaseLost(_:)``,
    ///   ``LockError/Code/misconfigured``, ``LockError/Code/fencingUnavailable``, ``LockError/Code/reentrant``,
    ///   ``LockError/Code/overloaded`` or ``LockError/Code/closed``.
    public func withLock<Result>(
        _ name: String,
        ttl: Duration? = nil,
        wait: Wait? = nil,
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result {
        let request = try client.request([name], ttl: ttl, wait: wait, hasBody: true)
        return try await LeaseScope(client: client, request: request, mode: release).run(isolation: isolation, body)
    }

    /// Waits for all of `names` at once, runs `body` under them, and releases them.
    ///
    /// All or nothing: no name is held while another is waited for, so two callers cannot wait for each other, unless they ask for
    /// more inside their bodies (`docs/locks.md#waiting`). There is one fencing token for the set, greater than every token of every member.
    ///
    /// See ``withLock(_:ttl:wait:release:isolation:_:)-(String,_,_,_,_,_)`` for everything else.
    public func withLock<Result>(
        _ names: some Collection<String>,
        ttl: Duration? = nil,
        wait: Wait? = nil,
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result {
        let request = try client.request(Array(names), ttl: ttl, wait: wait, hasBody: true)
        return try await LeaseScope(client: client, request: request, mode: release).run(isolation: isolation, body)
    }

    /// Runs `body` under the lock `name` if that is free. Otherwise returns `nil` and does not run `body`.
    ///
    /// "Somebody" may be another task of this process that holds it or waits for it. This waits only for the nodes'
    /// answers. Under Redlock, callers that ask at the same instant can split the vote. They then try again, as
    /// ``Wait/upTo(_:)`` describes, but it is possible that none of them gets the lock.
    ///
    /// - Throws: as ``withLock(_:ttl:wait:release:isolation:_:)-(String,_,_,_,_,_)``, but never ``LockError/Code/waitTimedOut``.
    @discardableResult
    public func withLockIfAvailable<Result>(
        _ name: String,
        ttl: Duration? = nil,
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable([name], ttl: ttl, release: release, body)
    }

    /// Runs `body` under all of `names` if all are free. Otherwise returns `nil` and does not run `body`.
    ///
    /// See ``withLockIfAvailable(_:ttl:release:isolation:_:)-(String,_,_,_,_)`` for everything else.
    @discardableResult
    public func withLockIfAvailable<Result>(
        _ names: some Collection<String>,
        ttl: Duration? = nil,
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result? {
        let request = try client.request(Array(names), ttl: ttl, wait: .zero, hasBody: true)
        return try await LeaseScope(client: client, request: request, mode: release, mayBeHeld: true)
            .runIfGranted(isolation: isolation, body)
    }

    /// Waits for the lock `name` and takes it. Prefer ``withLock(_:ttl:wait:release:isolation:_:)-(String,_,_,_,_,_)``, which cannot forget to
    /// release it.
    ///
    /// The lease is renewed until it is released, for up to ``Configuration/maximumHold``, 1 h by default; then it is
    /// lost.
    ///
    /// - Throws: as `withLock`, with ``LockError/Code/cancelled`` for a cancelled task.
    public func acquire(_ name: String, ttl: Duration? = nil, wait: Wait? = nil) async throws(LockError) -> Lease {
        try await client.acquire(client.request([name], ttl: ttl, wait: wait, hasBody: false))
    }

    /// Waits for all of `names` at once and takes them, all or nothing.
    ///
    /// - Throws: as ``acquire(_:ttl:wait:)-(String,_,_)``.
    public func acquire(_ names: [String], ttl: Duration? = nil, wait: Wait? = nil) async throws(LockError) -> Lease {
        try await client.acquire(client.request(names, ttl: ttl, wait: wait, hasBody: false))
    }

    /// The same for a `Set`, or any other collection of names.
    public func acquire(
        _ names: some Collection<String>, ttl: Duration? = nil, wait: Wait? = nil
    ) async throws(LockError) -> Lease {
        try await acquire(Array(names), ttl: ttl, wait: wait)
    }

    /// Takes the lock `name` if it is free; `nil` if somebody else holds it.
    ///
    /// See ``withLockIfAvailable(_:ttl:release:isolation:_:)-(String,_,_,_,_)`` for who that may be, and what is waited for.
    ///
    /// - Throws: as ``acquire(_:ttl:wait:)-(String,_,_)``, but never ``LockError/Code/waitTimedOut``.
    public func acquireIfAvailable(_ name: String, ttl: Duration? = nil) async throws(LockError) -> Lease? {
        try await acquireIfAvailable([name], ttl: ttl)
    }

    /// Takes all of `names` if all are free; `nil` if somebody else holds any of them.
    ///
    /// - Throws: as ``acquireIfAvailable(_:ttl:)-(String,_)``.
    public func acquireIfAvailable(_ names: [String], ttl: Duration? = nil) async throws(LockError) -> Lease? {
        try await client.acquireIfAvailable(names, ttl: ttl)
    }

    /// The same for a `Set`, or any other collection of names.
    public func acquireIfAvailable(
        _ names: some Collection<String>, ttl: Duration? = nil
    ) async throws(LockError) -> Lease? {
        try await acquireIfAvailable(Array(names), ttl: ttl)
    }

    /// For stores that refuse a valid lease, because they have seen a greater token: later leases on its names get greater ones.
    package func raiseTokens(of lease: RedisLockLease, above seen: Int64) async {
        await Administrator(client: client).raiseTokens(of: lease.handle.grant, above: seen)
    }

    // MARK: For operators

    /// Tells new nodes that they are new, so that they vote at once instead of waiting until everything that they might have
    /// forgotten has expired: writes the restart guard's record (`redis-locks:boot`) to each, overriding a quarantine.
    /// Under the failover guard it ends the pause of each master; one whose replicas are not online yet is `unreachable`.
    ///
    /// For the set-up of a fleet that has never granted a lock: once, and never at each start. A fleet that has lost all its data
    /// looks new, and would let a second holder in beside the first, even with the same token. On a server that has restarted without its data, or has replaced
    /// another, it would do what the guard prevents: grant what somebody may still hold. So all nodes are asked first,
    /// and none is changed if any of them holds fencing tokens or cannot be asked, unless `force` is set. Needs the
    /// permissions `+scan` (not with `force`) and `+hset`.
    ///
    /// - Parameter force: do it whatever the node holds: no lock may be held by anybody.
    /// - Returns: what happened at each node, in the order of the configuration.
    /// - Throws: ``LockError/Code/closed``.
    public func initializeNodes(force: Bool = false) async throws(LockError) -> [NodeInitialization] {
        try await Administrator(client: client).initializeNodes(force: force)
    }

    /// What every node knows about `name`. Takes no lock. It has one side effect: if a node has restarted, and no
    /// client has looked at it since, the node's quarantine begins now.
    ///
    /// - Throws: ``LockError/Code/misconfigured`` for a bad name, ``LockError/Code/closed``.
    public func status(of name: String) async throws(LockError) -> LockStatus {
        try await Administrator(client: client).status(of: name)
    }

    /// Lists the locks that are held, with their modes, holders and waiters. It takes no lock.
    ///
    /// It uses `SCAN`, so it needs the permission `+scan` and is no snapshot: a lock that comes or goes meanwhile may be missing.
    /// Only keys that expire and have one of this library's formats are listed. Each server is scanned for at most 30 s and
    /// 100,000 locks; ``LockList/isTruncated`` tells whether that, or `limit`, has cut the list short. Locks that are only
    /// probable (``HeldLock/isProbable``) are left out first.
    ///
    /// - Parameters:
    ///   - prefix: what the names begin with. It is plain text, not a pattern.
    ///   - limit: how many locks to list at most.
    /// - Throws: ``LockError/Code/quorumUnreachable``, ``LockError/Code/misconfigured``, ``LockError/Code/cancelled``,
    ///   ``LockError/Code/closed``.
    public func heldLocks(prefix: String = "", limit: Int = 1000) async throws(LockError) -> LockList {
        try await LockLister(client: client).list(prefix: prefix, limit: limit)
    }

    /// Makes the last run of a periodic job due again, so that you can repeat a job that failed. Earlier occurrences stay done.
    ///
    /// It takes the job's lock and changes the record on every node. If it fails halfway, call it again.
    ///
    /// - Parameters:
    ///   - name: the name that you gave to `runOnce`.
    ///   - wait: how long to wait for a run that is under way; ``Configuration/wait`` by default.
    /// - Returns: the occurrence that was forgotten, in milliseconds since 1970; `nil` if there is no record, or if its run was
    ///   forgotten before.
    /// - Throws: as ``acquire(_:ttl:wait:)-(String,_,_)``; ``LockError/Code/quorumUnreachable`` if any node does not answer.
    @discardableResult
    public func forgetLastRun(of name: String, wait: Wait? = nil) async throws(LockError) -> Int64? {
        try await JobRecord(name: name, client: client).forgetLastRun(wait: wait)
    }

    /// Takes the lock `name` away from whoever holds it, on every node. Its holder learns of it with its next renewal.
    ///
    /// What the nodes know of tokens stays, so the next holder's token is still greater. Each node loses the holder that it has when it is
    /// asked, and nobody who takes the name there later, also when this fails and the network delivers the request late. Several nodes
    /// may be asked at different moments. So if the name changes hands just then, the next holder may lose some of them, too.
    ///
    /// Under Redlock, a holder can survive a break that misses a node, if it is just then writing its lease to a node that
    /// lacked it. Check with ``status(of:)``, and break the lock again.
    ///
    /// Of a ``LockMode``'s queue it ends all who hold the name when the request arrives. Those who wait keep their places.
    ///
    /// - Returns: whether a holder was there and lost the name: any string under it, also one that another library wrote.
    /// - Throws: ``LockError/Code/quorumUnreachable`` when too few nodes answered; ``LockError/Code/misconfigured`` also for a
    ///   key of another type, which is somebody's data and stays; ``LockError/Code/closed``.
    @discardableResult
    public func breakLock(_ name: String) async throws(LockError) -> Bool {
        try await Administrator(client: client).breakLock(name)
    }
}
