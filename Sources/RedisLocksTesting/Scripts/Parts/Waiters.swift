import RedisLocks

/// The sorted set in which ACQUIRE_WAITING keeps the clients that wait for a plain lock.
package struct WaiterList: Sendable, Equatable {
    private struct Waiter: Equatable {
        let client: Int64
        let since: Int64

        /// Redis orders members with equal scores as text.
        func precedes(_ other: Waiter) -> Bool {
            since == other.since ? "\(client)" < "\(other.client)" : since < other.since
        }
    }

    /// In milliseconds. The other times are in microseconds.
    static let ttl: Int64 = 2_000
    private static let longestQuiet: Int64 = 1_000_000
    private static let slowestPace: Int64 = 10_000
    private static let firstPace: Int64 = 2_000
    static let longHold: Int64 = 100_000

    private var waiters: [Waiter] = []
    /// The times of the last four grants, the latest first.
    private var grants: [Int64] = []

    var isEmpty: Bool { waiters.isEmpty }

    /// The script reads only 1,024 members, of which `grants` may be one.
    private var visible: ArraySlice<Waiter> { waiters.prefix(grants.isEmpty ? 1_024 : 1_023) }

    mutating func add(_ client: Int64, since: Int64) {
        guard !waiters.contains(where: { $0.client == client }) else { return }
        let waiter: Waiter = Waiter(client: client, since: since)
        waiters.insert(waiter, at: waiters.firstIndex(where: waiter.precedes) ?? waiters.count)
    }

    private func count(before client: Int64) -> Int { visible.firstIndex { $0.client == client } ?? visible.count - 1 }

    /// How many ms later than the first waiter this one comes back.
    func stagger(of client: Int64, behind claimant: Int64?) -> Int64 {
        let rivals: Int = count(before: client) - (waiters.first?.client == claimant ? 1 : 0)
        return Int64(min(rivals, 8)) * 7
    }

    func isBusy(at now: Int64) -> Bool { now - (grants.first ?? 0) <= Self.ttl * 1_000 }

    /// - Parameter passes: how often an older waiter's claim was passed; `nil` if there is no such claim.
    func quietPeriod(of client: Int64, passes: Int64?, at now: Int64) -> Int64 {
        if passes == nil, now - (grants.first ?? 0) > Self.longHold { return 0 }
        let ahead: Int = count(before: client)
        guard ahead >= (passes ?? 0 > 0 ? 8 : 2) else { return 0 }
        let intervals: [Int64] = zip(grants, grants.dropFirst()).map(-).sorted()
        let twoPaces: Int64 =
            grants.isEmpty ? 2 * Self.firstPace : min(intervals[0] + intervals[1], 2 * Self.slowestPace)
        return min(Int64(ahead) * max(twoPaces, 0) * 3 / 8, Self.longestQuiet)
    }

    /// Removes the client and all older ones. Returns whether the client was in the list.
    mutating func recordGrant(to client: Int64, at now: Int64) -> Bool {
        guard let index = visible.firstIndex(where: { $0.client == client }) else { return false }
        waiters.removeFirst(index + 1)
        let before: [Int64] = grants.isEmpty ? [now - Self.firstPace, now - 2 * Self.firstPace, 0] : grants
        grants = [now] + before.prefix(3)
        return true
    }
}

/// The model of `Parts/waiters.lua`.
extension InMemoryRedis {
    private static func waitersKey(of name: LockName) -> [UInt8] { Array(Keyspace.waitersKey(of: name).utf8) }

    func isBusy(_ name: LockName, at now: WallTime) -> Bool {
        guard case .waiters(let list)? = entry(Self.waitersKey(of: name), at: now)?.value else { return false }
        return list.isBusy(at: now.microseconds)
    }

    /// Lists the waiter. `quiet` is in microseconds, and `stagger` and `held` are in milliseconds.
    mutating func advise(_ waiter: WaiterClaim, for name: LockName, older: Claims.Claim?, held: Int64, at now: WallTime)
        -> (quiet: Int64, stagger: Int64)
    {
        let key: [UInt8] = Self.waitersKey(of: name)
        let kept: Entry? = entry(key, at: now)
        guard case .waiters(var list) = kept?.value ?? .waiters(WaiterList()) else { return (0, 0) }
        list.add(waiter.client, since: now.microseconds - waiter.age)
        let isPassed: Bool = older?.passes ?? 0 > 0
        let expiry: Int64 = now.milliseconds + WaiterList.ttl
        set(key, to: Entry(.waiters(list), expiry: isPassed ? expiry + held : kept?.expiry ?? expiry))
        let quiet: Int64 = list.quietPeriod(of: waiter.client, passes: older?.passes, at: now.microseconds)
        let stagger: Int64 = isPassed ? list.stagger(of: waiter.client, behind: older?.client) : 0
        return (min(quiet, waiter.budget * 750), stagger)
    }

    mutating func recordGrant(of name: LockName, to client: Int64, at now: WallTime) {
        let key: [UInt8] = Self.waitersKey(of: name)
        guard case .waiters(var list)? = entry(key, at: now)?.value, list.recordGrant(to: client, at: now.microseconds)
        else { return }
        if list.isEmpty {
            delete(key, at: now)
        } else {
            set(key, to: Entry(.waiters(list), expiry: now.milliseconds + WaiterList.ttl))
        }
    }
}
