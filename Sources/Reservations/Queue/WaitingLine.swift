import Logging
import Reactor
import RedisLocks
import ServiceLifecycle

/// A service that queues the requests of the strategy ``Strategy/queued(_:)``, and decides them in order of arrival.
///
/// ```swift
/// let queue = try RedisStreamQueue("redis://localhost:6379", logger: logger)
/// let line = try WaitingLine(store: store, queue: queue, locks: locks, logger: logger)
///
/// var configuration = ReservationService.Configuration()
/// configuration.strategies["concert"] = .queued(line)
/// let service = try ReservationService(store: store, configuration: configuration, logger: logger)
///
/// // Services shut down in reverse order, so list each one after those that it uses.
/// // Without the signals, SIGTERM would kill the process.
/// try await ServiceGroup(
///     services: [store, queue, locks, line, service], gracefulShutdownSignals: [.sigterm, .sigint], logger: logger
/// ).run()
/// ```
///
/// A waiting line consists of several queues, called partitions, and each item belongs to one of them. A request is
/// accepted when the store has recorded it and given it a number. No accepted request is lost or decided twice. The
/// requests of one partition are decided in the order in which they were accepted.
///
/// A distributed lock elects one process as the partition's owner, which decides the requests in batches. Everything
/// that the owner writes carries the lock's fencing token, so the store refuses an owner that was paused past its
/// lease. If an owner dies, another process takes over within ``Configuration/ownerTTL``, and continues after the last
/// committed batch.
///
/// See `docs/reservations/waiting-lines.md` for the guarantees and costs.
public final class WaitingLine: Service, Sendable {
    let store: any QueueingReservationStore
    let queue: any ReservationQueue
    let locks: RedisLocks
    let configuration: Configuration
    let observer: QueueObserver
    package let board: TicketBoard
    let intakes: [Intake]
    let now: @Sendable () -> ContinuousClock.Instant
    private let attendance: OutlinedMutex<Attendance>
    /// Identifies this process to the store: see ``Claim/asker``.
    private let asker = Int64.random(in: 1...Int64.max)
    private let submissions = SubmissionTracker()

    /// Creates a waiting line from a store, a queue and a lock client.
    ///
    /// The waiting line accepts and decides no requests until you call ``run()``, usually through a `ServiceGroup`.
    ///
    /// - Parameters:
    ///   - store: The store that records and decides the requests. Give the same store to the ``ReservationService``.
    ///   - queue: The queue that keeps the requests in order. All processes must use the same queue.
    ///   - locks: The lock client that elects the owner of each partition.
    ///   - configuration: The number of partitions, the limits and the timeouts.
    ///   - logger: The logger for changes of ownership and for failures. By default, warnings and errors go to swift-log.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if a value in `configuration` is out of range.
    public convenience init(
        store: any QueueingReservationStore, queue: any ReservationQueue, locks: RedisLocks,
        configuration: Configuration = Configuration(),
        logger: Logger? = nil
    ) throws(ReservationError) {
        try self.init(
            store: store, queue: queue, locks: locks, configuration: configuration,
            logger: logger ?? .warnings(label: "reservations"),
            now: { ContinuousClock.now })
    }

    /// - Parameter now: the clock that measures silence, for tests.
    package init(
        store: any QueueingReservationStore, queue: any ReservationQueue, locks: RedisLocks,
        configuration: Configuration, logger: Logger, now: @escaping @Sendable () -> ContinuousClock.Instant
    ) throws(ReservationError) {
        try configuration.check()
        self.store = store
        self.queue = queue
        self.locks = locks
        self.configuration = configuration
        let observer = QueueObserver(logger: logger, observer: configuration.observer)
        let board = TicketBoard(partitions: configuration.partitions)
        self.observer = observer
        self.board = board
        self.now = now
        attendance = OutlinedMutex(Attendance(at: now()))
        intakes = (0..<configuration.partitions).map {
            Intake(partition: $0, store: store, queue: queue, board: board, observer: observer)
        }
    }

    /// Runs the waiting line until the task is cancelled or the service group shuts down.
    ///
    /// The method first creates the partitions in the store if they do not exist, and retries for as long as the store
    /// is busy or unreachable. Then it accepts requests, and reports positions and decisions to the buyers who wait in
    /// this process. Unless ``Configuration/ownsPartitions`` is `false`, it also competes to own each partition, and
    /// decides the requests of those that it owns.
    ///
    /// An outage of the store or the queue does not stop the method. When it returns, the requests that are still
    /// waiting stay in the store.
    ///
    /// - Throws: ``ReservationError/Code/misconfigured`` if the store has a different number of partitions, if the
    ///   store is misconfigured (for example, not migrated), or if this waiting line is already running.
    ///   ``ReservationError/Code/closed`` or ``ReservationError/Code/failed`` if the store is closed or fails while the
    ///   partitions are being prepared. ``ReservationError/Code/cancelled`` or `CancellationError` if the task is
    ///   cancelled during that time.
    public func run() async throws {
        do {
            try await cancelWhenGracefulShutdown { self.board.note(served: try await self.prepared()) }
        } catch {
            if Task.isShuttingDownGracefully { return }
            throw error
        }
        // Until now, callers could not show their presence here.
        interruptPresence()
        guard let signals = board.open() else {
            throw ReservationError(
                .misconfigured, "The waiting line is already running: add it to only one service group, and only once.")
        }
        defer { board.close() }
        await cancelWhenGracefulShutdown {
            await withDiscardingTaskGroup { group in
                for partition in 0..<self.configuration.partitions {
                    group.addTask { await self.listen(to: partition) }
                    group.addTask { await self.lookUp(in: partition, at: signals[partition]) }
                    if self.configuration.ownsPartitions {
                        // The owner has high priority, so that it runs before the tasks of the buyers it has just
                        // answered.
                        group.addTask(priority: .high) { await PartitionOwner(partition, of: self).run() }
                    }
                }
                // One process would be enough to measure the lag, but every process that may own partitions does so.
                if self.configuration.ownsPartitions { group.addTask { await self.measureLag() } }
                group.addTask { await self.watch() }
                group.addTask { await self.showPresence() }
            }
        }
    }

    /// Creates any missing partitions and returns their progress. Retries while the store is busy or unreachable.
    private func prepared() async throws -> [Int64] {
        var attempts = 0
        while true {
            do throws(StoreError) {
                return try await store.preparePartitions(configuration.partitions)
            } catch {
                attempts += 1
                guard error.code == .busy || error.code == .unavailable || error.isLoginOutage else {
                    throw ReservationError(error, attempts: attempts)
                }
                observer.trouble("The lines cannot be prepared yet", error)
                guard await BackOff(first: .milliseconds(10), ceiling: .seconds(2)).wait(failures: attempts) else {
                    throw CancellationError()
                }
            }
        }
    }

    // MARK: Waiting callers

    private func listen(to partition: Int) async {
        repeat {
            for await progress in await queue.announcements(of: partition) { board.note(progress, of: partition) }
            // The stream ends if the server refuses the subscription. That may change, so subscribe again later.
        } while await pause(.seconds(30))
    }

    /// At each signal, looks up the requests whose turn has come.
    private func lookUp(in partition: Int, at signals: AsyncStream<Void>) async {
        for await _ in signals {
            let due = board.due(in: partition)
            for start in stride(from: 0, to: due.count, by: Self.lookUpLimit) {
                await lookUp(Array(due[start..<min(start + Self.lookUpLimit, due.count)]), in: partition)
            }
            board.tellStandings(in: partition, interval: .seconds(1))
        }
    }

    private func lookUp(_ names: [RequestName], in partition: Int) async {
        do throws(StoreError) {
            for (name, request) in zip(names, try await store.requests(names)) {
                if let request, request.state == .waiting {
                    board.stillWaits(name, in: partition, number: request.number)
                } else {
                    // If the store has forgotten the request and its result, the request is reported as withdrawn.
                    board.settle(
                        name, in: partition, number: request?.number, .decided(request?.state ?? .withdrawn))
                }
            }
        } catch {
            observer.trouble("Requests cannot be looked up", error)
        }
    }

    private static let lookUpLimit = 500

    /// Once a second, ends the waits that have exceeded their limits. It also reads the progress of partitions without
    /// recent announcements from the store, because announcements may be lost.
    private func watch() async {
        while await pause(.seconds(1)) {
            board.dismissLate(at: .now)
            presentSince()
            for partition in 0..<configuration.partitions where board.hasOverdueRequests(in: partition) {
                board.signal(partition)
            }
            let silent = board.silentLines(for: .seconds(2))
            guard !silent.isEmpty else { continue }
            do throws(StoreError) {
                board.note(served: try await store.preparePartitions(configuration.partitions))
                for partition in silent { board.signal(partition) }
            } catch {
                observer.trouble("The lines cannot be looked at", error)
            }
        }
    }

    private func showPresence() async {
        guard let silence = configuration.silence else { return }
        while await pause(silence / 4) {
            var isAnybodyHere = false
            for partition in 0..<configuration.partitions {
                let names = board.present(in: partition)
                isAnybodyHere = isAnybodyHere || !names.isEmpty
                for start in stride(from: 0, to: names.count, by: Self.lookUpLimit) {
                    await touch(Array(names[start..<min(start + Self.lookUpLimit, names.count)]), in: partition)
                }
            }
            // An owner must know whether the queue can record presence, even if no caller waits in its own process.
            if !isAnybodyHere, configuration.ownsPartitions { await touch([Self.nobody], in: 0) }
        }
    }

    /// No caller has this name.
    private static let nobody = RequestName(caller: "", key: "")

    func touch(_ names: [RequestName], in partition: Int) async {
        do throws(QueueError) {
            try await queue.touch(names, in: partition)
        } catch {
            guard error.code != .cancelled else { return }
            // A queue may serve reads but refuse writes, for example when it is full. No caller can show its presence
            // then, so none may count as absent.
            interruptPresence()
            observer.trouble("The presence of buyers cannot be recorded in the queue", error)
        }
    }

    /// Callers could not show their presence until now, so nobody is skipped for the next `silence`.
    func interruptPresence() { attendance.withLock { $0.interrupt(at: now()) } }

    /// Returns the time since which this process has run, and the queue has recorded presence, without interruption.
    @discardableResult
    package func presentSince() -> ContinuousClock.Instant {
        attendance.withLock { attendance in
            attendance.note(at: now(), gap: (configuration.silence ?? .seconds(60)) / 2)
            return attendance.since
        }
    }

    func pause(_ duration: Duration) async -> Bool {
        do {
            try await Task.sleep(for: duration)
            return true
        } catch {
            return false
        }
    }

    // MARK: For operators

    /// Returns the backlog of each partition: how many requests are waiting, and for how long the oldest has waited.
    ///
    /// The method sends one cheap query to the store, so you can call it every few seconds. It also works if the
    /// waiting line is not running in this process. It does not retry a failed query.
    ///
    /// - Returns: One element for each partition, indexed by the partition's number. The array is empty until ``run()``
    ///   has created the partitions, in any process.
    /// - Throws: ``ReservationError/Code/unavailable`` if the store is unreachable, or ``ReservationError/Code/busy``
    ///   if it is overloaded. Other failures of the store are ``ReservationError/Code/misconfigured``,
    ///   ``ReservationError/Code/closed``, ``ReservationError/Code/cancelled`` or ``ReservationError/Code/failed``.
    public func lag() async throws(ReservationError) -> [LineLag] {
        do throws(StoreError) {
            return try await store.lag()
        } catch {
            throw ReservationError(error, attempts: 1)
        }
    }

    private func measureLag() async {
        var detector = StallDetector(patience: max(.seconds(30), configuration.intakeGrace * 2))
        while await pause(.seconds(5)) {
            do throws(StoreError) {
                let lags = try await store.lag()
                observer.lags(lags)
                // Read the progress only if a request has waited for a long time. That alone is no stall: it is usual
                // in a rush.
                guard detector.isPossible(lags) else { continue }
                let served = try await store.preparePartitions(configuration.partitions)
                observer.stalled(detector.note(served: served, lags, at: .now))
            } catch {
                // The store does not answer buyers that ask for their tickets, either, so their presence is not noted.
                interruptPresence()
                observer.trouble("How far the lines are behind cannot be seen", error)
            }
        }
    }

    // MARK: Intake

    /// Returns a cart's partition, which depends only on its first item and is the same in every process.
    func partition(of cart: Cart) -> Int {
        let item = cart.buckets.first?.item ?? ""
        return Int(Fingerprint.digest(of: ["line", item]) % UInt128(configuration.partitions))
    }

    /// Whether the waiting line accepts requests in this process.
    ///
    /// The value is `true` from the moment when ``run()`` has prepared the partitions until it returns. While it is
    /// `false`, new requests fail with ``ReservationError/Code/lineClosed``, so use it in your readiness probe.
    public var isRunning: Bool { board.isOpen }

    /// Why no request could ever be served from this queue; `nil` if no such reason is known.
    func queueRefusal() async -> QueueError? { await (queue as? RedisStreamQueue)?.versionRefusal() }

    /// The number of requests that are waiting to be written to the store.
    package var gathered: Int { intakes.reduce(0) { $0 + $1.gathered } }

    func hasPartition(_ partition: Int) -> Bool {
        (0..<configuration.partitions).contains(partition)
    }

    func limits(for partition: Int) -> IntakeLimits {
        var waiting = configuration.maximumWaiting
        if let time = board.serviceTime(in: partition), time > .zero {
            // Always admit enough requests to measure the rate, or a partition that was once slow would refuse them
            // forever.
            let fitting = max(Double(TicketBoard.fewestWaiting), configuration.maximumWait / time)
            waiting = Int(min(Double(waiting), fitting))
        }
        return IntakeLimits(waiting: waiting, perCaller: configuration.maximumWaitingPerCaller)
    }

    /// Gives up the place of a request for which no task of this process waits any more, unless another process does.
    func leave(_ ticket: Ticket) async throws(StoreError) -> QueuedRequest? {
        let name = ticket.name
        guard submissions.beginWithdrawal(name, asker: ticket.asker, { board.observers(of: name) > 0 }) else {
            return try await store.requests([name]).first.flatMap { $0 }
        }
        defer { submissions.endWithdrawal(name) }
        return try await store.withdraw(name, asker: ticket.asker)
    }

    /// Queues a request in its partition. The returned stream delivers the request's updates.
    ///
    /// - Parameter limit: the time at which the stream ends with ``TicketNews/tooLate``, or `nil` for no limit.
    func enter(
        _ claim: Claim, until limit: ContinuousClock.Instant?
    ) async throws(StoreError) -> (partition: Int, asker: Int64, IntakeOutcome, AsyncStream<TicketNews>?) {
        guard board.isOpen else {
            throw StoreError(
                .unavailable,
                "The waiting line is not open in this process: call its run() first, or use another process.",
                attempts: 0)
        }
        var claim = claim
        let name = claim.name
        let isBeingWithdrawn = submissions.beginSubmission(name)
        // A ticket's asker is 0, so that its request keeps its place. While an earlier call is withdrawing the same
        // request, a fresh asker protects this submission from that withdrawal.
        let waitingAsker: Int64 = isBeingWithdrawn ? .random(in: 1...Int64.max) : asker
        claim.asker = limit == nil ? 0 : waitingAsker
        let partition = partition(of: claim.cart)
        var isIn = false
        defer { if let owed = submissions.endSubmission(name, isIn: isIn) { giveUp(name, asker: owed) } }
        let (outcome, news) = try await intakes[partition].enter(claim, limits: limits(for: partition), until: limit)
        if case .waiting = outcome { isIn = true }
        return (partition, claim.asker, outcome, news)
    }

    /// Performs a withdrawal that was deferred for a concurrent submission, which was then not queued. It runs in its
    /// own task, because both calls may be cancelled.
    private func giveUp(_ name: RequestName, asker: Int64) {
        Task {
            defer { submissions.endWithdrawal(name) }
            guard board.observers(of: name) == 0 else { return }
            do throws(StoreError) {
                _ = try await store.withdraw(name, asker: asker)
            } catch {
                observer.trouble("A request that nobody waits for cannot be taken out of its line", error)
            }
        }
    }
}
