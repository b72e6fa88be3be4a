import DequeModule
import Reactor

/// Decides when to open and close connections, and which call gets which. It has no sockets and no clock.
///
/// Calls are served in order of arrival, except that urgent calls have priority. Some connections are reserved for
/// them, and they get four out of five of the rest while other calls are waiting. The most recently used connection is
/// lent first, so that surplus connections stay idle and are closed.
///
/// Calls that may wait for rows have a limit of their own, so that locked rows cannot take the last connections. A call beyond that
/// limit waits for one of the others to end. If they seem blocked, it goes ahead on the condition that it does not wait for rows.
struct PoolMachine {
    typealias ConnectionID = UInt64
    typealias WaiterID = UInt64

    enum Action: Equatable {
        case open(ConnectionID)
        case close(ConnectionID)
        case give(ConnectionID, to: WaiterID)
        case refuse(WaiterID, DatabaseError)
        /// Call ``PoolMachine/tick(at:)`` at this instant.
        case tick(at: Instant)
        /// The last connection has closed after ``PoolMachine/close()``.
        case finished
    }

    private enum Use: Equatable {
        case opening
        case idle(since: Instant)
        case lent(isUrgent: Bool)

        var isLent: Bool { if case .lent = self { true } else { false } }
    }

    private struct Connection {
        var use: Use
        var end: Instant
    }

    private let limits: PoolLimits
    private var generator: any RandomNumberGenerator & Sendable
    private var connections: [ConnectionID: Connection] = [:]
    /// The idle connections, with the most recently used one last.
    private var idle: [ConnectionID] = []
    private var waiters: Deque<WaiterID> = []
    private var urgent: Deque<WaiterID> = []
    /// How many urgent calls were served in a row while others waited.
    private var urgentStreak = 0
    /// The queued calls that may wait for rows.
    private var rowWaiters: Set<WaiterID> = []
    /// The calls that reached the front of their queue while the limit on row waits was reached.
    private var parked: Deque<(waiter: WaiterID, isUrgent: Bool)> = []
    /// Since when each connection has been lent to a call that may wait for rows.
    private var rowWaits: [ConnectionID: (since: Instant, isReserved: Bool)] = [:]
    /// When such a call last ended without having been blocked.
    private var lastProgress: Instant?
    private var lastID: UInt64 = 0
    private var failures = 0
    private var lastFailure: DatabaseError?
    /// The earliest time for the next attempt to connect.
    private var retryAt: Instant?
    private var isClosing = false
    private var isFinished = false

    init(limits: PoolLimits, generator: any RandomNumberGenerator & Sendable) {
        self.limits = limits
        self.generator = generator
    }

    var connectionCount: Int { connections.count }
    var idleCount: Int { idle.count }
    var waiterCount: Int { waiters.count + urgent.count + parked.count }

    /// Whether the call that has this connection may wait for rows.
    func allowsRowWait(on id: ConnectionID) -> Bool { rowWaits[id] != nil }

    // MARK: Acquiring and releasing

    mutating func acquire(_ waiter: WaiterID, isUrgent: Bool = false, waitsForRows: Bool = false, at now: Instant)
        -> [Action]
    {
        guard !isClosing else { return [.refuse(waiter, .closed)] }
        var actions = dropOld(at: now)
        let isFirst = urgent.isEmpty && (isUrgent || (waiters.isEmpty && freeForAll > 0))
        if isFirst, !waitsForRows || parked.isEmpty && hasRoomForRowWait(isReserved: false), !idle.isEmpty {
            return actions + [lend(to: waiter, isUrgent: isUrgent, waitsForRows: waitsForRows, at: now)]
        }
        if let refusal = standingRefusal(at: now) { return actions + [.refuse(waiter, refusal)] }
        let coming = isUrgent ? comingConnections : min(comingConnections, max(freeForAll, 0))
        guard (isUrgent ? urgent.count : waiters.count + parked.count) < limits.maximumWaiters + coming else {
            let text = "\(waiterCount) other calls are already waiting for a database connection: try again later."
            return actions + [.refuse(waiter, DatabaseError(.exhausted, text))]
        }
        if waitsForRows { rowWaiters.insert(waiter) }
        if isUrgent { urgent.append(waiter) } else { waiters.append(waiter) }
        actions += serve(at: now)
        return actions
    }

    /// While the server refuses new connections, callers get its last refusal, until the next attempt. But as long as
    /// there are working connections, they wait for one of those.
    private func standingRefusal(at now: Instant) -> DatabaseError? {
        guard !hasWorkingConnection, let lastFailure, lastFailure.isPermanentRefusal, let retryAt, now < retryAt else {
            return nil
        }
        return lastFailure
    }

    /// How many connections are not lent out, including those yet to be opened. That many waiters do not count against
    /// `maximumWaiters`, because they are not waiting for another call to end.
    private var comingConnections: Int {
        let free = limits.maximum - connections.values.count(where: \.use.isLent)
        return lastFailure == nil ? free : min(free, 1)
    }

    private var hasWorkingConnection: Bool {
        connections.values.contains { $0.use != .opening }
    }

    /// Removes a waiter that was cancelled or timed out. Returns its error, or `nil` if it was no longer waiting.
    mutating func abandon(_ waiter: WaiterID) -> DatabaseError? {
        if let index = waiters.firstIndex(of: waiter) {
            waiters.remove(at: index)
        } else if let index = urgent.firstIndex(of: waiter) {
            urgent.remove(at: index)
        } else if let index = parked.firstIndex(where: { $0.waiter == waiter }) {
            parked.remove(at: index)
        } else {
            return nil
        }
        rowWaiters.remove(waiter)
        if let lastFailure, lastFailure.code != .refused || !hasWorkingConnection { return lastFailure }
        return DatabaseError(
            .exhausted,
            "No database connection became free in time: \(connections.values.count(where: \.use.isLent)) are in use.")
    }

    mutating func release(_ id: ConnectionID, isUsable: Bool, at now: Instant) -> [Action] {
        guard let connection = connections[id], connection.use.isLent else { return [] }
        if let wait = rowWaits.removeValue(forKey: id), now - wait.since < Self.blockedTime { lastProgress = now }
        guard isUsable, !isClosing, now < connection.end else { return remove(id) + serve(at: now) }
        connections[id]?.use = .idle(since: now)
        idle.append(id)
        return serve(at: now)
    }

    // MARK: Connections

    mutating func opened(_ id: ConnectionID, at now: Instant) -> [Action] {
        guard connections[id]?.use == .opening else { return [.close(id)] }
        failures = 0
        lastFailure = nil
        retryAt = nil
        guard !isClosing else { return remove(id) }
        // Random, so that connections opened together are not replaced together.
        let life = limits.lifetime * Double.random(in: 0.9...1, using: &generator)
        connections[id] = Connection(use: .idle(since: now), end: now + life)
        idle.append(id)
        return serve(at: now)
    }

    mutating func openFailed(_ id: ConnectionID, _ error: DatabaseError, at now: Instant) -> [Action] {
        connections[id] = nil
        guard !isClosing else { return finishIfDone() }
        lastFailure = error
        failures += 1
        let ceiling = BackOff(first: limits.backOffBase, ceiling: limits.backOffCeiling).longest(failures: failures)
        let retryAt = now + ceiling * Double.random(in: 0.5...1, using: &generator)
        self.retryAt = retryAt
        // An unreachable server may come back while the calls wait, but one that never accepted the login will keep refusing.
        var actions: [Action] = []
        if error.isPermanentRefusal, !hasWorkingConnection {
            actions = refuseAll(error)
        }
        return actions + [.tick(at: retryAt)]
    }

    /// An idle connection broke.
    mutating func lost(_ id: ConnectionID, at now: Instant) -> [Action] {
        guard connections[id] != nil else { return [] }
        idle.removeAll { $0 == id }
        return remove(id) + serve(at: now)
    }

    /// Closes connections that are too old or have been idle too long, and opens new ones up to the minimum.
    mutating func tick(at now: Instant) -> [Action] {
        guard !isClosing else { return [] }
        let actions = dropOld(at: now) + serve(at: now)
        // The caller keeps only the earliest tick, so request the tick for the next attempt again.
        guard let retryAt, now < retryAt else { return actions }
        return actions + [.tick(at: retryAt)]
    }

    mutating func close() -> [Action] {
        guard !isClosing else { return [] }
        isClosing = true
        var actions = refuseAll(.closed)
        for id in idle { actions += remove(id) }
        idle.removeAll()
        return actions + finishIfDone()
    }

    // MARK: Rules

    private mutating func refuseAll(_ error: DatabaseError) -> [Action] {
        defer {
            urgent.removeAll()
            waiters.removeAll()
            parked.removeAll()
            rowWaiters.removeAll()
        }
        let all: [WaiterID] = Array(urgent) + parked.map(\.waiter) + Array(waiters)
        return all.map { .refuse($0, error) }
    }

    private static let maximumUrgentStreak = 4

    /// How many more connections may be lent to calls that are not urgent.
    private var freeForAll: Int {
        limits.maximum - limits.reserved - connections.values.count { $0.use == .lent(isUrgent: false) }
    }

    /// If no call that may wait for rows ends within this time, they are taken to be blocked.
    private static let blockedTime: Duration = .milliseconds(100)

    /// Reserved connections are counted separately, because urgent calls may wait for rows on those, too.
    private func hasRoomForRowWait(isReserved: Bool) -> Bool {
        rowWaits.values.count { $0.isReserved == isReserved } < (isReserved ? limits.reserved : limits.rowWaits)
    }

    /// The earliest time at which a call that may wait for rows can get a connection.
    private func nextRowWait(after now: Instant) -> Instant {
        guard !hasRoomForRowWait(isReserved: false), let oldest = rowWaits.values.map(\.since).min() else { return now }
        return max(oldest, lastProgress ?? oldest) + Self.blockedTime
    }

    private mutating func lend(to waiter: WaiterID, isUrgent: Bool, waitsForRows: Bool, at now: Instant) -> Action {
        let id = idle.removeLast()
        connections[id]?.use = .lent(isUrgent: isUrgent)
        let isReserved = waitsForRows && isUrgent && hasRoomForRowWait(isReserved: true)
        if waitsForRows, hasRoomForRowWait(isReserved: isReserved) { rowWaits[id] = (now, isReserved) }
        return .give(id, to: waiter)
    }

    /// The index of the parked call that can go now.
    private func nextParked(at now: Instant) -> Int? {
        guard !parked.isEmpty else { return nil }
        let mayWait = nextRowWait(after: now) <= now
        if mayWait, freeForAll > 0 { return 0 }
        return mayWait || hasRoomForRowWait(isReserved: true) ? parked.firstIndex(where: \.isUrgent) : nil
    }

    private mutating func serve(at now: Instant) -> [Action] {
        var actions: [Action] = []
        while !idle.isEmpty {
            if urgent.isEmpty || hasRoomForRowWait(isReserved: false), let index = nextParked(at: now) {
                let (waiter, isUrgent) = parked.remove(at: index)
                actions.append(lend(to: waiter, isUrgent: isUrgent, waitsForRows: true, at: now))
                continue
            }
            let mayServeOthers = !waiters.isEmpty && freeForAll > 0
            let isUrgent = !urgent.isEmpty && !(mayServeOthers && urgentStreak >= Self.maximumUrgentStreak)
            guard isUrgent || mayServeOthers else { break }
            guard let waiter = isUrgent ? urgent.popFirst() : waiters.popFirst() else { break }
            urgentStreak = isUrgent && mayServeOthers ? urgentStreak + 1 : 0
            let waitsForRows = rowWaiters.remove(waiter) != nil
            if waitsForRows, nextRowWait(after: now) > now, !(isUrgent && hasRoomForRowWait(isReserved: true)) {
                parked.append((waiter, isUrgent))
            } else {
                actions.append(lend(to: waiter, isUrgent: isUrgent, waitsForRows: waitsForRows, at: now))
            }
        }
        if !parked.isEmpty, nextRowWait(after: now) > now { actions.append(.tick(at: nextRowWait(after: now))) }
        return actions + openMore(at: now)
    }

    /// Opens a connection for each waiter, and enough to reach the minimum. After a failure, opens one at a time.
    private mutating func openMore(at now: Instant) -> [Action] {
        guard !isClosing else { return [] }
        let opening = connections.values.count { $0.use == .opening }
        let isProbing = lastFailure != nil
        if let retryAt, now < retryAt { return [] }
        let useful = urgent.count + min(waiters.count, max(freeForAll, 0)) + (nextParked(at: now) == nil ? 0 : 1)
        var wanted = max(useful - opening, limits.minimum - connections.count)
        wanted = min(wanted, limits.maximum - connections.count)
        if isProbing { wanted = min(wanted, 1 - opening) }
        guard wanted > 0 else { return [] }
        return (0..<wanted).map { _ in
            lastID += 1
            connections[lastID] = Connection(use: .opening, end: now)
            return .open(lastID)
        }
    }

    private mutating func dropOld(at now: Instant) -> [Action] {
        var actions: [Action] = []
        for id in idle {
            guard let connection = connections[id], case .idle(let since) = connection.use else { continue }
            let isSpare = connections.count > limits.minimum && now - since >= limits.idleTime
            guard now >= connection.end || isSpare else { continue }
            idle.removeAll { $0 == id }
            actions += remove(id)
        }
        return actions
    }

    private mutating func remove(_ id: ConnectionID) -> [Action] {
        rowWaits[id] = nil
        connections[id] = nil
        return [.close(id)] + finishIfDone()
    }

    private mutating func finishIfDone() -> [Action] {
        guard isClosing, connections.isEmpty, !isFinished else { return [] }
        isFinished = true
        return [.finished]
    }
}

/// How many connections there may be, and for how long.
struct PoolLimits {
    var minimum: Int
    var maximum: Int
    /// How many of them are for urgent calls only.
    var reserved = 0
    /// How many of the others may be waiting for rows.
    var rowWaits: Int = .max
    var maximumWaiters: Int
    var lifetime: Duration
    var idleTime: Duration
    var backOffBase: Duration = .milliseconds(50)
    var backOffCeiling: Duration = .seconds(5)
}

extension DatabaseError {
    static let closed = DatabaseError(.closed, "The database client was closed.")
}
