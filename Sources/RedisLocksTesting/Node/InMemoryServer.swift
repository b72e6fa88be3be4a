import Reactor
import RedisLocks
import Synchronization

/// A Redis server that lives in this process: it knows the lock scripts, keeps time by the test's clock, and fails on
/// demand.
///
/// What it is told here holds for the next request. May be used from any thread.
public final class InMemoryServer: Sendable {
    struct State {
        var redis: InMemoryRedis
        var faults = FaultPlan()
        var isPaused = false
        var clockOffset: Duration = .zero
        var isDurable = false
        var restarts = 0
        var lastConnection = 0
        var received: [RequestKind: Int] = [:]
        var tellsOfChanges = true
        /// What connections have read and are to be told of, as they read it.
        var reads: [Read: InMemoryRedis.Entry?] = [:]
    }

    struct Read: Hashable {
        var connection: ObjectIdentifier
        var key: [UInt8]
    }

    /// The address that errors and logs show: `memory://0`.
    public let label: String
    let time: ManualTime
    private let index: Int
    private let start: Instant
    private let state: Mutex<State>
    /// Guard: touched on the reactor only.
    nonisolated(unsafe) private var connections: [InMemoryNode] = []

    /// The wall clock of every server at the beginning of a test: 1 January 2026, so that tokens are the same every time.
    private static let epoch: Int64 = 1_767_225_600_000_000
    /// The value under which ``hold(_:for:)`` holds names. No owner value of ours looks like it.
    private static let stranger = Array("somebody else".utf8)

    /// - Parameter isInitialized: it has been told that it is new, so that it votes at once where the restart guard is on.
    init(index: Int, time: ManualTime, isInitialized: Bool) {
        self.index = index
        label = "memory://\(index)"
        self.time = time
        start = time.now
        var redis = InMemoryRedis(runID: Self.runID(server: index, start: 0))
        if isInitialized { _ = redis.execute(.initialize(isForced: true), at: WallTime(microseconds: Self.epoch)) }
        state = Mutex(State(redis: redis))
    }

    private static func runID(server: Int, start: Int) -> [UInt8] {
        let digits = String(server * 1_000_000 + start, radix: 16)
        let half = digits + String(repeating: "-", count: max(0, 16 - digits.count))
        return Array((half + half + digits).utf8)
    }

    // MARK: Faults

    /// Makes requests fail.
    ///
    /// Faults that fit the same request are used in the order in which they were injected.
    ///
    /// - Parameters:
    ///   - fault: what happens.
    ///   - kinds: to which requests; to all of them by default.
    ///   - times: to how many of them; until ``heal()`` by default.
    public func inject(_ fault: Fault, into kinds: Set<RequestKind> = Set(RequestKind.allCases), times: Int? = nil) {
        state.withLock { $0.faults.add(fault, kinds: kinds, times: times) }
    }

    /// Ends every fault and a pause. What waits for a connection is sent.
    public func heal() {
        state.withLock { $0.faults.clear() }
        resume()
        time.reactor.execute { [self] in
            for connection in connections { connection.reconnect() }
        }
    }

    /// The server stands still, as after SIGSTOP: requests queue up, and are executed in order when it goes on, however
    /// long ago their senders gave up.
    public func pause() {
        state.withLock { $0.isPaused = true }
    }

    /// Ends a ``pause()``.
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

    /// The server restarts without persistence: every lock and every fencing token is gone, connections break, and it
    /// has a new `run_id`.
    public func forgetEverything() {
        restart { state in
            // A real restart takes a moment, by which its clock is past the tokens that it has granted. Here no time passes.
            let now = wallTime(state)
            let ahead = state.redis.safeRestart(at: now) - now.microseconds
            if (1...Self.longestLead).contains(ahead) { state.clockOffset += .microseconds(ahead) }
            state.redis.flush()
        }
    }

    /// Microseconds: tokens that are further ahead of the clock are ahead of it after a real restart, too.
    private static let longestLead: Int64 = 1_000_000

    /// The server restarts and has kept its data: connections break, and it has a new `run_id`.
    public func restart() {
        restart { _ in }
    }

    private func restart(_ body: (inout State) -> Void) {
        state.withLock { state in
            state.restarts += 1
            state.isPaused = false
            state.redis.runID = Self.runID(server: index, start: state.restarts)
            body(&state)
        }
        time.reactor.execute { [self] in
            for connection in connections { connection.breakConnection() }
        }
    }

    /// Whether the client takes it for a server with `appendfsync always`, whose ``restart()`` costs no quarantine where the
    /// restart guard is on.
    public var isDurable: Bool {
        get { state.withLock { $0.isDurable } }
        set { state.withLock { $0.isDurable = newValue } }
    }

    /// Whether it tells the client when a name changes that somebody waits for, as Redis does with client tracking. Default
    /// `true`. Without it a waiting client asks again and again, as it does where a server refuses `CLIENT TRACKING`.
    public var tellsOfChanges: Bool {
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

    /// Moves the server's wall clock, by which its keys expire, away from everybody else's.
    public func stepClock(by duration: Duration) {
        state.withLock { $0.clockOffset += duration }
    }

    // MARK: Locks

    /// Somebody else, who does not know fencing tokens, takes the name, whoever held it: `SET name value PX duration`.
    ///
    /// - Parameters:
    ///   - name: the lock's name.
    ///   - duration: until it expires; `nil` for never.
    public func hold(_ name: String, for duration: Duration? = nil) {
        let name = Self.checked(name)
        withRedis { redis, now in
            let expiry = duration.map { now.milliseconds + $0.milliseconds }
            redis.set(name.bytes, to: InMemoryRedis.Entry(.string(Self.stranger), expiry: expiry))
        }
    }

    /// The name's key vanishes before its time, whoever holds it. The fencing tokens stay.
    public func expire(_ name: String) {
        let name = Self.checked(name)
        withRedis { redis, now in _ = redis.delete(name.bytes, at: now) }
    }

    /// Whether anybody holds the name here.
    public func isHeld(_ name: String) -> Bool {
        let name = Self.checked(name)
        return withRedis { redis, now in redis.entry(name.bytes, at: now) != nil }
    }

    /// The greatest fencing token that this server has given out for the name: where tasks wait, more than the lease has.
    ///
    /// Names share tokens: a lone server has one sequence for all of them, and one of several has 1024 lanes.
    public func fence(of name: String) -> Int64? {
        let name = Self.checked(name)
        return withRedis { redis, now in
            redis.lastToken(of: name, isLone: false, at: now) ?? redis.lastToken(of: name, isLone: true, at: now)
        }
    }

    /// How many requests of a kind have reached this server or one of its faults.
    public func requestCount(_ kind: RequestKind) -> Int {
        state.withLock { $0.received[kind] ?? 0 }
    }

    /// Waits until that many requests of a kind have come since the beginning. Returns early when the task is cancelled.
    public func waitForRequests(_ kind: RequestKind, count: Int = 1) async {
        await time.changes.wait { [self] in requestCount(kind) >= count }
    }

    private static func checked(_ name: String) -> LockName {
        do {
            return try LockName(name)
        } catch {
            preconditionFailure(error.message)
        }
    }
}

// MARK: - For the bed and the tests of this package

extension InMemoryServer {
    /// Looks at or changes the keys. The change is seen by whoever waits.
    @discardableResult
    package func withRedis<Result>(_ body: (inout InMemoryRedis, WallTime) -> Result) -> Result {
        defer { time.changes.notify() }
        return state.withLock { state in
            defer { announceChanges(&state) }
            return body(&state.redis, wallTime(state))
        }
    }

    /// How long this owner has the name yet.
    func remaining(of name: LockName, heldBy owner: OwnerID) -> Duration {
        withRedis { redis, now in
            if let ticket = redis.queue(of: name, at: now)?[owner] {
                return .milliseconds(max(ticket.expiry + 1 - now.milliseconds, 0))
            }
            guard redis.entry(name.bytes, at: now)?.value == .string(owner.bytes) else { return .zero }
            return .milliseconds(redis.remaining(name.bytes, at: now))
        }
    }

    /// Before all other faults, until ``removeFault(_:)``.
    func injectFirst(_ fault: Fault, extending owner: OwnerID) -> UInt64 {
        state.withLock { $0.faults.addFirst(fault, extending: owner) }
    }

    func removeFault(_ id: UInt64) {
        state.withLock { $0.faults.remove(id) }
    }

    /// The clients' wall clock, which no step of a server moves.
    var trueMilliseconds: Int64 { Self.epoch / 1000 + (time.now - start).milliseconds }

    var wallTime: WallTime { state.withLock { wallTime($0) } }

    private func wallTime(_ state: borrowing State) -> WallTime {
        let (seconds, attoseconds) = (time.now - start + state.clockOffset).components
        return WallTime(microseconds: Self.epoch + seconds * 1_000_000 + attoseconds / 1_000_000_000_000)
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

    /// The request has reached the server, or one of its faults.
    func noteArrival(of request: NodeRequest) {
        state.withLock { $0.received[request.kind, default: 0] += 1 }
        time.changes.notify()
    }

    var isPaused: Bool { state.withLock { $0.isPaused } }

    /// Whether some requests find no connection.
    var hasOutage: Bool { state.withLock { $0.faults.hasOutage } }

    /// Whether there is no connection for this request.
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

// MARK: - Telling of changes

extension InMemoryServer {
    /// The connection has read these names, and is told when they change: once, until it reads them again.
    private func register(_ request: NodeRequest, _ state: inout State, for connection: InMemoryNode) {
        guard request.isTracked, state.tellsOfChanges else { return }
        let now = wallTime(state)
        let own: InMemoryRedis.Value? =
            if case .acquire(let acquire) = request { .string(acquire.owner.bytes) } else { nil }
        for name in request.names {
            // What it has taken itself has changed since it was read. What nobody has is registered, too.
            let entry = state.redis.entry(name.bytes, at: now)
            if let entry, entry.value == own { continue }
            state.reads[Read(connection: ObjectIdentifier(connection), key: name.bytes)] = .some(entry)
        }
    }

    /// Tells whoever has read what has changed, or has expired and is noticed now.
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
