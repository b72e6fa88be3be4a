import Logging
import Reactor
import RedisLocks

/// A test environment that runs the real lock client against in-memory servers, with a clock that your test controls.
///
/// ```swift
/// try await LockTestBed.with { bed in
///     await #expect(throws: LockError.self) {
///         // The job calls `save` while it holds its lock.
///         try await runNightlyJob(locks: bed.locks, save: { await bed.loseLease("job:nightly") })
///     }
/// }
/// ```
///
/// Pass ``locks`` to the code that you want to test, and use ``nodes`` to inject faults.
///
/// Time passes only during calls such as ``advance(by:)`` and ``loseLease(_:as:)``, and never between two lines of your
/// test. `docs/start/testing.md#time` explains which work the clock waits for before it advances.
public final class LockTestBed: Sendable {
    /// The client to pass to the code under test. Only its clock and its servers are simulated.
    public let locks: RedisLocks
    /// The client's in-memory servers, which you can inspect and make fail.
    public let nodes: [InMemoryServer]
    package let time: ManualTime
    private let configuration: RedisLocks.Configuration
    private let logger: Logger
    package let watchdog: StandstillWatchdog
    private let otherClients = OutlinedMutex<[RedisLocks]>([])
    private let wallClocks: OutlinedMutex<[ObjectIdentifier: WallClock]>

    private final class WallClock: Sendable {
        let offset: OutlinedMutex<Duration> = OutlinedMutex(.zero)
    }

    /// Creates a test bed with one client and its servers. Call ``shutdown()`` when your test is done.
    ///
    /// Prefer ``with(nodes:configuration:logger:_:)`` where you can. A test bed from this initializer does not notice
    /// when your test is cancelled, for example by its time limit. If a release is then waiting for a response that
    /// never comes, the test hangs until something advances the clock or calls ``shutdown()``.
    ///
    /// - Parameters:
    ///   - count: the number of servers, which must be at least 1. They vote from the start. After a
    ///     restart, `RedisLocks.Configuration.restartGuard` applies as it does to real servers.
    ///   - configuration: the client's settings.
    ///   - logger: the client's logger. By default, nothing is logged.
    /// - Throws: `LockError` if the configuration is invalid, or another error if the process has run out of file
    ///   descriptors.
    public convenience init(
        nodes count: Int = 1,
        configuration: RedisLocks.Configuration = RedisLocks.Configuration(),
        logger: Logger = Logger(label: "redis-locks-testing", factory: { _ in SwiftLogNoOpLogHandler() })
    ) throws {
        // With no other processes to take turns with, the client acquires a free lock without the clock advancing.
        try self.init(nodes: count, configuration: configuration, logger: logger, hasRivals: false)
    }

    /// - Parameter clock: creates the client's clock. By default, the client uses the test bed's clock directly.
    package init(
        nodes count: Int, configuration: RedisLocks.Configuration, logger: Logger, hasRivals: Bool,
        clock: (ManualTime) -> any TimerScheduler = { $0 }
    ) throws {
        precondition(count > 0, "A lock needs at least one node.")
        let prefix: KeyPrefix = try KeyPrefix(configuration.keyPrefix)
        let time = ManualTime(reactor: try Reactor(name: "redis-locks-testing"))
        let isGuarded = configuration.guardTime(nodes: count) != nil
        nodes = (0..<count).map { InMemoryServer(index: $0, time: time, prefix: prefix, isInitialized: isGuarded) }
        let wallClock: WallClock = WallClock()
        var runtime = Self.runtime(time, clock(time), wallClock, nodes, configuration)
        runtime.hasRivals = hasRivals
        watchdog = StandstillWatchdog(time)
        runtime.waitObserver = watchdog
        locks = try RedisLocks(nodes: count, configuration: configuration, logger: logger, runtime: runtime)
        wallClocks = OutlinedMutex([ObjectIdentifier(locks): wallClock])
        self.time = time
        self.configuration = configuration
        self.logger = logger
    }

    private static func runtime(
        _ time: ManualTime, _ clock: any TimerScheduler, _ wallClock: WallClock, _ servers: [InMemoryServer],
        _ configuration: RedisLocks.Configuration
    ) -> LockRuntime {
        var runtime = LockRuntime(reactor: time.reactor, timers: clock, cancellationExecutor: time.reactor) {
            guard servers.count == 1, let rules = PauseRules(configuration) else { return servers.map { $0.connect() } }
            let server = InMemoryRestartableServer(servers[0])
            let node = RestartAwareNode(
                servers[0].connect(), server, primary: nil, rules: rules, configuration: configuration, timers: time)
            return [WriteBackNode.wrapping(node, server, configuration: configuration, timers: time)]
        }
        runtime.wallClock = { servers[0].trueMilliseconds + wallClock.offset.withLock { $0.milliseconds } }
        return runtime
    }

    /// Creates another client with the same servers, clock and configuration, to simulate a second process.
    ///
    /// ```swift
    /// let old = try await bed.locks.acquire("seat:A12")
    /// bed.nodes[0].expire("seat:A12")  // The server loses the key too early.
    /// let new = try await bed.makeClient().acquire("seat:A12")
    /// // Both leases are valid now. Your store must refuse the old token once it has seen the new one.
    /// #expect(old.fencingToken < new.fencingToken)
    /// ```
    ///
    /// Use a second client to test fencing. Tasks of one client queue for a plain lock whatever the servers say, so
    /// only tasks of different clients can both believe that they hold it. A second test bed does not work for this,
    /// because it has its own servers and issues the same tokens.
    ///
    /// After this call, the clients take turns as processes do. A task that asks for a lock right after releasing it
    /// may have to wait briefly, so you must advance the clock. When a lock is released, the client that has waited
    /// longest usually goes next. If that waiter was cancelled, the lock is still kept for it for 10 ms.
    ///
    /// - Returns: the new client, which is shut down together with the test bed.
    /// - Throws: `LockError` if the client cannot be created.
    public func makeClient() throws -> RedisLocks { try makeClient { _ in } }

    /// - Parameter adapt: changes the client's clock or nodes, to inject faults into one process.
    package func makeClient(adapting adapt: (inout LockRuntime) -> Void) throws -> RedisLocks {
        let wallClock: WallClock = WallClock()
        var runtime = Self.runtime(time, time, wallClock, nodes, configuration)
        runtime.waitObserver = watchdog
        adapt(&runtime)
        runtime.endsReactor = false
        let client = try RedisLocks(nodes: nodes.count, configuration: configuration, logger: logger, runtime: runtime)
        otherClients.withLock { $0.append(client) }
        wallClocks.withLock { $0[ObjectIdentifier(client)] = wallClock }
        let engine = locks.engine
        time.reactor.execute { engine.assumeIsolated { $0.expectRivals() } }
        return client
    }

    /// Creates a test bed, runs `body` on the test bed's thread, and then shuts the test bed down.
    ///
    /// ```swift
    /// try await LockTestBed.with(nodes: 3) { bed in
    ///     let lease = try await bed.locks.acquire("seat:A12")
    ///     #expect(lease.isValid)
    ///     try await lease.release()
    /// }
    /// ```
    ///
    /// Before the clock advances, it lets `body` and its child tasks finish their pending work. Two runs of a test
    /// therefore differ only in the random delays of renewals and retries.
    ///
    /// If the test is cancelled, for example by its time limit, the clock advances by itself until `body` returns. That
    /// keeps the test from hanging, because a release continues in a cancelled task and may wait for a response until
    /// its deadline.
    ///
    /// - Parameters:
    ///   - count: the number of servers, which must be at least 1.
    ///   - configuration: the client's settings.
    ///   - logger: the client's logger. By default, nothing is logged.
    ///   - body: your test, which receives the test bed.
    /// - Returns: the value that `body` returns.
    /// - Throws: any error of ``init(nodes:configuration:logger:)`` or `body`.
    @discardableResult
    public static func with<Result: Sendable>(
        nodes count: Int = 1,
        configuration: RedisLocks.Configuration = RedisLocks.Configuration(),
        logger: Logger = Logger(label: "redis-locks-testing", factory: { _ in SwiftLogNoOpLogHandler() }),
        _ body: @Sendable (LockTestBed) async throws -> Result
    ) async throws -> Result {
        let bed = try LockTestBed(nodes: count, configuration: configuration, logger: logger)
        let result: Result
        do {
            result = try await bed.run(body)
        } catch {
            await bed.shutdown()
            throw error
        }
        await bed.shutdown()
        return result
    }

    private func run<Result: Sendable>(_ body: @Sendable (LockTestBed) async throws -> Result) async throws -> Result {
        let end = ManualTime.End()
        async let _: Void = time.moveIfCancelled(before: end)
        defer { end.reach() }
        return try await withTaskExecutorPreference(executor) { try await body(self) }
    }

    /// The executor of the test bed's thread, on which the client runs.
    ///
    /// Start an unstructured task with `Task(executorPreference: bed.executor)` to let it finish its pending work
    /// before the clock advances.
    public var executor: any TaskExecutor { time.reactor }

    // MARK: Time

    /// The current time on the test bed's clock. Compare `Lease.deadline` with this value instead of the real time.
    public var now: ContinuousClock.Instant { time.now.onContinuousClock }

    /// Advances the clock by the given time, and fires the client's timers on the way.
    ///
    /// ```swift
    /// let held = try await bed.locks.acquire("seat:A12", ttl: .seconds(10))
    /// await bed.advance(by: .seconds(60))
    /// #expect(held.isValid)  // The client has renewed the lease in the meantime.
    /// ```
    ///
    /// Each timer fires at its scheduled instant. The work that it causes on the test bed's thread finishes before the
    /// next timer fires.
    ///
    /// - Parameter duration: how far to advance the clock. A negative value leaves the clock unchanged.
    public func advance(by duration: Duration) async {
        await time.advance(by: duration)
    }

    /// Advances the clock to the given instant, and fires timers on the way as ``advance(by:)`` does.
    ///
    /// - Parameter instant: the time to advance to. An instant before ``now`` leaves the clock unchanged.
    public func advance(to instant: ContinuousClock.Instant) async {
        await time.advance(to: Instant(instant))
    }

    /// Sets the wall clock of one client forward or back, as a time service may do.
    ///
    /// ```swift
    /// bed.stepClock(of: bed.locks, by: .seconds(-3600))
    /// ```
    ///
    /// Jobs read that clock, and so does a store from `InMemoryReservationStore(clockOf:)` with this client. The clock
    /// starts on 1 January 2026 at 00:00 UTC, as those of the servers do.
    ///
    /// - Parameters:
    ///   - client: ``locks`` or a result of ``makeClient()``. Any other client stops the program.
    ///   - duration: the size of the step, which is negative for a step back.
    public func stepClock(of client: RedisLocks, by duration: Duration) {
        guard let clock = wallClocks.withLock({ $0[ObjectIdentifier(client)] }) else {
            preconditionFailure("This client does not belong to the test bed.")
        }
        clock.offset.withLock { $0 += duration }
    }

    /// Simulates that your process is suspended while the servers keep running, as when its machine sleeps.
    ///
    /// ```swift
    /// let held = try await bed.locks.acquire("seat:A12", ttl: .seconds(10))
    /// await bed.standStill(for: .seconds(60))
    /// #expect(!held.isValid)  // The client had no chance to renew the lease.
    /// ```
    ///
    /// The next line of your test sees what a process sees when it wakes up: a lease may have expired, although its
    /// `withLock` body has not been cancelled yet. Code that is about to write must therefore call
    /// `lease.checkValid()`, because `Task.checkCancellation()` is not enough. The client's overdue timers fire
    /// afterwards, and you can wait for them with ``settle()``.
    ///
    /// As in production, a task that runs on another thread may or may not observe this moment.
    ///
    /// - Parameter duration: how long the process is suspended.
    public func standStill(for duration: Duration) async {
        await time.jump(by: duration)
    }

    /// Runs `work`, and advances the clock from timer to timer until `work` has finished.
    ///
    /// ```swift
    /// bed.hold("seat:A12", for: .seconds(5))
    /// let held = try await bed.advanceUntilDone { try await bed.locks.acquire("seat:A12") }
    /// #expect(held.isValid)
    /// ```
    ///
    /// Use this method for a call that returns only when time passes, such as a wait for a lock that someone else
    /// holds.
    ///
    /// If `work` waits for something outside the test bed, such as a database, the clock keeps advancing at up to 1,000
    /// times the speed of real time. To avoid that, put only the wait for the lock into `work`.
    ///
    /// - Parameter work: the operation that needs time to pass.
    /// - Returns: the value that `work` returns.
    /// - Throws: any error that `work` throws.
    public func advanceUntilDone<Result: Sendable>(
        _ work: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        try await time.drive { () async -> Swift.Result<Result, any Error> in
            do {
                return .success(try await work())
            } catch {
                return .failure(error)
            }
        }.get()
    }

    /// Waits until the test bed's thread has finished all work that it can do without advancing the clock.
    ///
    /// If a task keeps the thread busy, for example by polling, this method eventually returns anyway.
    public func settle() async {
        await time.settle()
    }

    // MARK: Locks

    /// Simulates that another process takes a lock on every node, replacing any current holder.
    ///
    /// ```swift
    /// bed.hold("seat:A12", for: .seconds(5))
    /// let result = try await bed.locks.withLockIfAvailable("seat:A12") { _ in "done" }
    /// #expect(result == nil)
    /// ```
    ///
    /// - Parameters:
    ///   - name: the name of the lock. An invalid name stops the program.
    ///   - duration: the time after which the lock expires, or `nil` if it never expires.
    public func hold(_ name: String, for duration: Duration? = nil) {
        for node in nodes { node.hold(name, for: duration) }
    }

    /// The ways in which ``loseLease(_:as:)`` can take a lease away.
    public enum Loss: Sendable, Hashable {
        /// Another process takes the lock for one minute. The holder finds out at its next renewal.
        case taken
        /// Renewals get no response until the lease's deadline has passed and the lock has expired on the servers.
        case expired
    }

    /// Waits until ``locks`` holds a lock, takes the lease away, and advances the clock until the client notices.
    ///
    /// ```swift
    /// let held = try await bed.locks.acquire("seat:A12")
    /// await bed.loseLease("seat:A12", as: .expired)
    /// #expect(!held.isValid)
    /// ```
    ///
    /// With ``Loss/taken``, somebody else then holds the lock for 60 virtual seconds.
    ///
    /// To test a `withLock` call, call this method from inside its body. The lease is then certain to be lost before
    /// the body ends, and the body's task is cancelled.
    ///
    /// You can also call it from outside, even while your code is still waiting for the lock. In that case, the body
    /// must keep running until it is cancelled, or it may finish before it loses the lease. Until the client has the
    /// lock, the clock advances as in ``advanceUntilDone(_:)``.
    ///
    /// If the client never acquires the lock, this method waits until its own task is cancelled, so give your test a
    /// time limit.
    ///
    /// - Parameters:
    ///   - name: the name of the lock. An invalid name stops the program.
    ///   - loss: the way in which the lease is lost.
    public func loseLease(_ name: String, as loss: Loss = .taken) async {
        let name = nodes[0].checked(name)
        await waitForLease(of: name)
        // A short body may have finished by now, and the next body may already hold the lock.
        guard let (lease, owner) = await locks.engine.lease(of: name) else { return }
        switch loss {
        case .taken:
            hold(name.string, for: .seconds(60))
            await advanceUntilLost(lease)
        case .expired:
            let faults = nodes.map { $0.injectFirst(.hang, extending: owner) }
            // The key expires on the servers a little later than the client's deadline.
            let longest = nodes.map { $0.remaining(of: name, heldBy: owner) }.max() ?? .zero
            await time.advance(by: longest + .milliseconds(1))
            await advanceUntilLost(lease)
            for (node, fault) in zip(nodes, faults) { node.removeFault(fault) }
        }
    }

    private func advanceUntilLost(_ lease: LeaseState) async {
        while lease.status(at: time.now) == .held, await time.advanceToNextTimer() {}
        // The timer that reports the loss to the client may be due at this very instant.
        await time.advance(by: .zero)
    }

    private func waitForLease(of name: LockName) async {
        _ = await time.drive { [time, engine = locks.engine] in
            await time.changes.wait { await engine.lease(of: name) != nil }
        }
    }

    // MARK: Shutdown

    /// Shuts down all clients of the test bed, and advances the clock as far as that requires.
    ///
    /// All leases are lost, and their holders have the configuration's `shutdownGrace` to release them. That time
    /// is measured on the test bed's clock, which here runs at up to ten times the speed of real time. By default, the
    /// holders therefore get at least half a real second.
    public func shutdown() async {
        let others = otherClients.withLock { clients in
            defer { clients = [] }
            return clients
        }
        await time.drive(speed: 10) { [locks] in
            for client in others { await client.shutdown() }
            await locks.shutdown()
        }
    }

    deinit {
        time.stop()
    }
}
