import Reactor
import RedisLocks

/// A simulated Redis server that implements the lock scripts, follows the test bed's clock, and fails on demand.
///
/// ```swift
/// let server = bed.nodes[0]
/// let held = try await bed.locks.acquire("seat:A12")
/// server.inject(.hang, into: [.extend])  // Renewals get no response.
/// await bed.advance(by: .seconds(11))
/// #expect(!held.isValid)
/// ```
///
/// You get the servers from ``LockTestBed/nodes``, and can use them from any thread. A change that you make applies
/// from the next request on. Their methods take the names of locks without the configuration's `keyPrefix`.
public final class InMemoryServer: Sendable {
    struct State {
        var redis: InMemoryRedis
        var faults = FaultPlan()
        var isPaused = false
        var clockOffset: Duration = .zero
        var isDurable = false
        var restarts = 0
        /// `nil` for the first process, which has been running for long.
        var restarted: Instant?
        var lastConnection = 0
        var received: [RequestKind: Int] = [:]
        var tellsOfChanges = true
        /// The keys that connections are tracking, each with the entry that it had when it was read.
        var reads: [Read: InMemoryRedis.Entry?] = [:]
    }

    struct Read: Hashable {
        var connection: ObjectIdentifier
        var key: [UInt8]
    }

    /// The server's address in errors and logs, such as `memory://0`.
    public let label: String
    let time: ManualTime
    private let index: Int
    private let prefix: KeyPrefix
    private let start: Instant
    private let state: OutlinedMutex<State>
    /// Guard: touched on the reactor only.
    nonisolated(unsafe) private var connections: [InMemoryNode] = []

    /// The wall clock of every server at the beginning of a test: 1 January 2026, so that tokens are the same every time.
    private static let epoch: Int64 = 1_767_225_600_000_000
    /// The value under which ``hold(_:for:)`` holds names. No owner value of ours looks like it.
    private static let stranger = Array("somebody else".utf8)

    /// - Parameter isInitialized: whether the server is marked as new, so that the restart guard lets it vote at once.
    init(index: Int, time: ManualTime, prefix: KeyPrefix, isInitialized: Bool) {
        self.index = index
        self.prefix = prefix
        label = "memory://\(index)"
        self.time = time
        start = time.now
        var redis = InMemoryRedis(runID: Self.runID(server: index, start: 0), keyspace: Keyspace(prefix))
        if isInitialized { _ = redis.execute(.initialize(isForced: true), at: WallTime(microseconds: Self.epoch)) }
        state = OutlinedMutex(State(redis: redis))
    }

    private static func runID(server: Int, start: Int) -> [UInt8] {
        let digits = String(server * 1_000_000 + start, radix: 16)
        let half = digits + String(repeating: "-", count: max(0, 16 - digits.count))
        return Array((half + half + digits).utf8)
    }

    // MARK: Faults

    /// Makes requests to this server fail.
    ///
    /// ```swift
    /// bed.nodes[0].inject(.refuse("OOM command not allowed"), into: [.acquire], times: 1)
    /// ```
    ///
    /// If several faults match a request, only the one that you injected first applies, until it is used up.
    ///
    /// - Parameters:
    ///   - fault: the way in which the requests fail.
    ///   - kinds: the kinds of request that are affected. By default, all kinds are.
    ///   - times: the number of requests that are affected. If it is `nil`, the fault lasts until you call ``heal()``.
    public func inject(_ fault: Fault, into kinds: Set<RequestKind> = Set(RequestKind.allCases), times: Int? = nil) {
        state.withLock { $0.faults.add(fault, kinds: kinds, times: times) }
    }

    /// Removes all injected faults, and resumes the server if it is paused.
    ///
    /// Requests that are still waiting for a connection are then sent.
    public func heal() {
        state.withLock { $0.faults.clear() }
        resume()
        time.reactor.execute { [self] in
            for connection in connections { connection.reconnect() }
        }
    }

    /// Freezes the server, as the signal `SIGSTOP` does, until you call ``resume()``.
    ///
    /// Requests queue up in the meantime. When the server resumes, it executes them in order, even if the client has
    /// long given up on them.
    public func pause() {
        state.withLock { $0.isPaused = true }
    }

    /// Lets the server continue after ``pause()``. It has no effect if the server is not paused.
    public func resume() {
        let wasPaused = state.withLock { state in
            defer { state.isPaused = false }
            return state.isPaused
        }
        guard wasPaused else { return }
        time.reactor.execute { [self] in
            for connection in connections { connection.drain() }
        }
    }

    /// Simulates a restart without persistence, in which the server loses all locks and fencing tokens.
    ///
    /// The server's connections break, and it gets a new `run_id`. As in production, its clients then get no new lock
    /// until all earlier leases must have ended, which takes about 12 s on the test bed's clock. On a single server,
    /// holders keep their locks.
    public func forgetEverything() {
        restart { state in
            // A real restart takes long enough for the clock to pass the tokens that the server has issued. No time
            // passes here, so step the clock instead.
            let now = wallTime(state)
            let ahead = state.redis.safeRestart(at: now) - now.microseconds
            if (1...Self.longestLead).contains(ahead) { state.clockOffset += .microseconds(ahead) }
            state.redis.flush()
        }
    }

    /// The largest clock step at a restart, in microseconds. A real restart would not catch up with tokens that are
    /// further ahead either.
    private static let longestLead: Int64 = 1_000_000

    /// Simulates a restart in which the server keeps its data.
    ///
    /// The server's connections break, and it gets a new `run_id`. Its clients then pause as after ``forgetEverything()``,
    /// unless ``isDurable`` is `true`.
    public func restart() {
        restart { _ in }
    }

    private func restart(_ body: (inout State) -> Void) {
        state.withLock { state in
            state.restarts += 1
            state.restarted = time.now
            state.isPaused = false
            state.redis.runID = Self.runID(server: index, start: state.restarts)
            body(&state)
        }
        time.reactor.execute { [self] in
            for connection in connections { connection.breakConnection() }
        }
    }

    /// Whether the client treats this server as durable, like one that runs with `appendfsync always`.
    ///
    /// The default is `false`. Set it to `true` if the restart guard should not make the server pause after
    /// ``restart()``.
    public var isDurable: Bool {
        get { state.withLock { $0.isDurable } }
        set { state.withLock { $0.isDurable = newValue } }
    }

    /// Whether the server notifies waiting clients when a lock changes, as Redis does with client tracking.
    ///
    /// The default is `true`. Set it to `false` to simulate a server that refuses `CLIENT TRACKING`, so that waiting
    /// clients have to poll.
    package var tellsOfChanges: Bool {
        get { state.withLock { $0.tellsOfChanges } }
        set {
            let hasChanged = state.withLock { state in
                defer { state.tellsOfChanges = newValue }
                return state.tellsOfChanges != newValue
            }
            guard hasChanged else { return }
            time.reactor.execute { [self] in
                for connection in connections { connection.updateWatch() }
            }
        }
    }

    /// Makes this server's wall clock jump, without changing any other clock.
    ///
    /// The server expires its keys by this clock, so a jump forward makes locks expire early.
    ///
    /// - Parameter duration: how far the clock jumps. A negative value sets it back.
    public func stepClock(by duration: Duration) {
        state.withLock { $0.clockOffset += duration }
    }

    // MARK: Locks

    /// Simulates that another program takes a lock on this server, replacing any current holder.
    ///
    /// The effect is that of `SET name value PX duration`, so no fencing token is issued.
    ///
    /// - Parameters:
    ///   - name: the name of the lock. An invalid name stops the program.
    ///   - duration: the time after which the lock expires, or `nil` if it never expires.
    public func hold(_ name: String, for duration: Duration? = nil) {
        let name = checked(name)
        withRedis { redis, now in
            let expiry = duration.map { now.milliseconds + $0.milliseconds }
            redis.set(name.bytes, to: InMemoryRedis.Entry(.string(Self.stranger), expiry: expiry))
        }
    }

    /// Deletes a lock's key as if it had expired early, whoever holds the lock. The server keeps its fencing tokens.
    ///
    /// - Parameter name: the name of the lock. An invalid name stops the program.
    public func expire(_ name: String) {
        let name = checked(name)
        withRedis { redis, now in _ = redis.delete(name.bytes, at: now) }
    }

    /// Checks whether anyone holds a lock on this server.
    ///
    /// - Parameter name: the name of the lock. An invalid name stops the program.
    /// - Returns: `true` if the lock's key exists and has not expired.
    public func isHeld(_ name: String) -> Bool {
        let name = checked(name)
        return withRedis { redis, now in redis.entry(name.bytes, at: now) != nil }
    }

    /// Returns the greatest fencing token that this server has issued from the counter that a name uses.
    ///
    /// The result can be greater than the token of the current lease, for two reasons. A client reserves extra tokens
    /// when other tasks are waiting, and names share counters. A single server has one counter for all names, and a
    /// Redlock node has 1,024.
    ///
    /// - Parameter name: the name of the lock. An invalid name stops the program.
    /// - Returns: the token, or `nil` if the server remembers none.
    public func fence(of name: String) -> Int64? {
        let name = checked(name)
        return withRedis { redis, now in
            redis.lastToken(of: name, isLone: false, at: now) ?? redis.lastToken(of: name, isLone: true, at: now)
        }
    }

    /// Counts the requests of one kind that clients have made to this server.
    ///
    /// - Parameter kind: the kind of request to count.
    /// - Returns: the number of requests since the test bed was created, including those that a fault has affected.
    package func requestCount(_ kind: RequestKind) -> Int {
        state.withLock { $0.received[kind] ?? 0 }
    }

    /// Waits until clients have made a given number of requests of one kind to this server.
    ///
    /// This method does not advance the clock. It returns early if your task is cancelled.
    ///
    /// - Parameters:
    ///   - kind: the kind of request to wait for.
    ///   - count: the total to wait for, counted from the creation of the test bed.
    package func waitForRequests(_ kind: RequestKind, count: Int = 1) async {
        await time.changes.wait { [self] in requestCount(kind) >= count }
    }

    func checked(_ name: String) -> LockName {
        do {
            return try LockName(name, under: prefix)
        } catch {
            preconditionFailure(error.message)
        }
    }
}

// MARK: - For the bed and the tests of this package

extension InMemoryServer {
    /// Lets `body` read or change the keys, and then notifies waiting tasks and clients.
    @discardableResult
    package func withRedis<Result>(_ body: (inout InMemoryRedis, WallTime) -> Result) -> Result {
        defer { time.changes.notify() }
        return state.withLock { state in
            defer { announceChanges(&state) }
            return body(&state.redis, wallTime(state))
        }
    }

    /// Returns the time until this owner's key or ticket expires.
    func remaining(of name: LockName, heldBy owner: OwnerID) -> Duration {
        withRedis { redis, now in
            if let ticket = redis.queue(of: name, at: now)?[owner] {
                return .milliseconds(max(ticket.expiry + 1 - now.milliseconds, 0))
            }
            guard redis.entry(name.bytes, at: now)?.value == .string(owner.bytes) else { return .zero }
            return .milliseconds(redis.remaining(name.bytes, at: now))
        }
    }

    /// Injects a fault into an owner's renewals. It takes precedence over all others until ``removeFault(_:)``.
    func injectFirst(_ fault: Fault, extending owner: OwnerID) -> UInt64 {
        state.withLock { $0.faults.addFirst(fault, extending: owner) }
    }

    func removeFault(_ id: UInt64) {
        state.withLock { $0.faults.remove(id) }
    }

    /// The clients' wall clock, which ``stepClock(by:)`` does not affect.
    var trueMilliseconds: Int64 { Self.epoch / 1000 + (time.now - start).milliseconds }

    var wallTime: WallTime { state.withLock { wallTime($0) } }

    private func wallTime(_ state: borrowing State) -> WallTime {
        let (seconds, attoseconds) = (time.now - start + state.clockOffset).components
        return WallTime(microseconds: Self.epoch + seconds * 1_000_000 + attoseconds / 1_000_000_000_000)
    }

    var process: ServerProcess {
        state.withLock {
            ServerProcess($0.redis.processID, uptime: .zero, at: $0.restarted ?? start - .seconds(86_400))
        }
    }

    // MARK: For its connections, on the reactor

    func connect() -> InMemoryNode {
        let channel = state.withLock { state in
            state.lastConnection += 1
            return state.redis.channels.insert("\(state.lastConnection)").memberAfterInsert
        }
        let node = InMemoryNode(server: self, channel: channel)
        connections.append(node)
        return node
    }

    func disconnect(_ node: InMemoryNode) {
        forgetReads(of: node)
        state.withLock { [channel = node.channel] in _ = $0.redis.channels.remove(channel) }
        connections.removeAll { $0 === node }
    }

    /// Counts a request, even if a fault will keep it from reaching the server.
    func noteArrival(of request: NodeRequest) {
        state.withLock { $0.received[request.kind, default: 0] += 1 }
        time.changes.notify()
    }

    var isPaused: Bool { state.withLock { $0.isPaused } }

    /// Whether an `unreachable` fault is active for any kind of request.
    var hasOutage: Bool { state.withLock { $0.faults.hasOutage } }

    /// Returns whether the request's fault is `unreachable`, and if so counts one use of it.
    func takeOutage(for request: NodeRequest) -> Bool {
        state.withLock { $0.faults.takeOutage(for: request) }
    }

    func takeFault(for request: NodeRequest) -> Fault? {
        state.withLock { $0.faults.take(for: request) }
    }

    func execute(_ request: NodeRequest, for connection: InMemoryNode) -> NodeResponse {
        defer { time.changes.notify() }
        return state.withLock { state in
            let request = request.naming(channel: state.tellsOfChanges ? connection.channel : "")
            let response = state.redis.execute(request, isDurable: state.isDurable, at: wallTime(state))
            announceChanges(&state)
            register(request, &state, for: connection)
            return response
        }
    }
}

// MARK: - Client tracking

extension InMemoryServer {
    /// Tracks the keys that a request has read. The connection is notified of one change for each read.
    private func register(_ request: NodeRequest, _ state: inout State, for connection: InMemoryNode) {
        guard request.isTracked, state.tellsOfChanges else { return }
        let now = wallTime(state)
        let own: InMemoryRedis.Value? =
            if case .acquire(let acquire) = request { .string(acquire.owner.bytes) } else { nil }
        for name in request.names {
            // Skip a key that the request has acquired, since it changed after it was read. Missing keys are tracked.
            let entry = state.redis.entry(name.bytes, at: now)
            if let entry, entry.value == own { continue }
            state.reads[Read(connection: ObjectIdentifier(connection), key: name.bytes)] = .some(entry)
        }
    }

    /// Delivers published messages, and notifies connections whose tracked keys have changed or expired.
    private func announceChanges(_ state: inout State) {
        for news in state.redis.outbox {
            time.reactor.execute { [self] in
                connections.first { $0.channel == news.channel }?.onChange?(.admitted(news.owner.bytes))
            }
        }
        state.redis.outbox = []
        guard !state.reads.isEmpty else { return }
        let now = wallTime(state)
        let changed = state.reads.filter { state.redis.entry($0.key.key, at: now) != $0.value }.map(\.key)
        guard !changed.isEmpty else { return }
        for read in changed { state.reads[read] = nil }
        time.reactor.execute { [self] in
            for connection in connections {
                let keys = changed.filter { $0.connection == ObjectIdentifier(connection) }.map(\.key)
                if !keys.isEmpty { connection.tell(keys.sorted { $0.lexicographicallyPrecedes($1) }) }
            }
        }
    }

    func forgetReads(of connection: InMemoryNode) {
        state.withLock { state in
            state.reads = state.reads.filter { $0.key.connection != ObjectIdentifier(connection) }
        }
    }
}
