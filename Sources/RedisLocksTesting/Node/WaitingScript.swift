import RedisLocks

/// One run of ACQUIRE_WAITING, ported step by step from the Lua file.
struct WaitingScript {
    private struct Claim {
        var client: Int64
        var since: Int64
        var grace: Int64
        var passes: Int64
        var holder: ArraySlice<UInt8>
    }

    private static let space: UInt8 = UInt8(ascii: " ")

    private let request: AcquireRequest
    private let waiter: WaiterClaim
    private let now: WallTime
    /// How many of the names others hold.
    private var held: Int = 0
    /// For how many ms a free name is still kept for another waiter.
    private var reserved: Int64?
    private var holders: Set<[UInt8]> = []
    /// The name among whose waiters the request waits.
    private var obstacle: LockName?
    private var older: [LockName: Claim] = [:]
    /// The claims that a grant deletes.
    private var spent: [[UInt8]] = []

    private var since: Int64 { now.microseconds - waiter.age }

    init(_ request: AcquireRequest, _ waiter: WaiterClaim, at now: WallTime) {
        self.request = request
        self.waiter = waiter
        self.now = now
    }

    consuming func run(on redis: inout InMemoryRedis) throws(ScriptError) -> NodeResponse {
        for name in request.names {
            guard let value = try redis.get(name.bytes, at: now), value != request.owner.bytes else { continue }
            held += 1
            holders.insert(value)
            obstacle = obstacle ?? name
        }
        let isBlocked: Bool = try isBlocked(on: redis)
        for name in request.names {
            try visit(name, isBlocked: isBlocked, on: &redis)
            if reserved != nil { obstacle = obstacle ?? name }
        }
        if let reserved, held == 0 { return refusal(remaining: reserved, by: nil, on: &redis) }
        var plain = request
        plain.claim = nil
        let response = redis.execute(.acquire(plain), at: now)
        switch response {
        case .reply(.held(let remaining?, _, let holder)):
            return refusal(remaining: remaining, by: holder, on: &redis)
        case .reply(.granted):
            for key in spent { redis.delete(key, at: now) }
            for name in request.names where waiter.isListed { recordGrant(of: name, on: &redis) }
        default: break
        }
        return response
    }

    private func isUnmoved(_ name: LockName, on redis: InMemoryRedis) throws(ScriptError) -> Bool {
        guard let claim = try read(Array(Keyspace.claimKey(of: name).utf8), on: redis),
            let value = try redis.get(name.bytes, at: now), value != request.owner.bytes
        else { return false }
        return (claim.client == waiter.client || claim.since <= since) && claim.holder == value.prefix(8)
            && claim.passes < 2
    }

    private func isBlocked(on redis: InMemoryRedis) throws(ScriptError) -> Bool {
        guard waiter.isListed, holders.count > 1, waiter.age > WaiterList.longHold else { return false }
        for name in request.names where try isUnmoved(name, on: redis) {
            let entry: InMemoryRedis.Entry? = redis.entry(Array(Keyspace.waitersKey(of: name).utf8), at: now)
            guard case .waiters(let list)? = entry?.value, list.isBusy(at: now.microseconds) else { return true }
        }
        return false
    }

    private mutating func visit(_ name: LockName, isBlocked: Bool, on redis: inout InMemoryRedis) throws(ScriptError) {
        let key = Array(Keyspace.claimKey(of: name).utf8)
        let found = try read(key, on: redis)
        let value = try redis.get(name.bytes, at: now)
        let holder = value == request.owner.bytes ? nil : value?.prefix(8)
        if let found, found.client != waiter.client, found.since <= since {
            older[name] = found
            return respect(found, at: key, holder: holder, isFree: value == nil, on: &redis)
        }
        if isBlocked, try !isUnmoved(name, on: redis) {
            if found?.client == waiter.client { redis.delete(key, at: now) }
            return
        }
        if found != nil { spent.append(key) }
        guard waiter.budget > 0 else { return }
        let left = redis.remaining(name.bytes, at: now)
        guard let holder, left >= 0, request.names.count > 1 || holder != InMemoryRedis.gatePrefix[...] else { return }
        var claim = Claim(
            client: waiter.client, since: since, grace: waiter.grace, passes: 0, holder: holder)
        if let found, found.client == waiter.client {
            claim.since = min(found.since, since)
            claim.passes = found.passes
            claim.holder = found.holder
        }
        if held > 1, claim.holder == holder { claim.passes = max(claim.passes, 1) }
        write(claim, to: key, holder: holder, lasting: min(left + waiter.grace, waiter.budget), on: &redis)
    }

    private mutating func respect(
        _ claim: Claim, at key: [UInt8], holder: ArraySlice<UInt8>?, isFree: Bool, on redis: inout InMemoryRedis
    ) {
        let left = redis.remaining(key, at: now)
        if let holder, holder != claim.holder {
            write(claim, to: key, holder: holder, lasting: max(left, 1), on: &redis)
        } else if isFree, claim.passes < 2 || claim.passes.isMultiple(of: 8) {
            let rest = left < 0 ? claim.grace : min(left, claim.grace)
            redis.expire(key, in: rest, at: now)
            reserved = max(reserved ?? 0, rest)
        }
    }

    private func refusal(remaining: Int64, by holder: String?, on redis: inout InMemoryRedis) -> NodeResponse {
        let unadvised: NodeResponse = .reply(.held(remaining: remaining, by: holder))
        guard let obstacle, holders.count <= 1, waiter.isListed else { return unadvised }
        let key: [UInt8] = Array(Keyspace.waitersKey(of: obstacle).utf8)
        let entry: InMemoryRedis.Entry? = redis.entry(key, at: now)
        guard case .waiters(var list) = entry?.value ?? .waiters(WaiterList()) else { return unadvised }
        list.add(waiter.client, since: since)
        let isPassed: Bool = older[obstacle]?.passes ?? 0 > 0
        let expiry: Int64 = now.milliseconds + WaiterList.ttl
        redis.set(
            key,
            to: InMemoryRedis.Entry(.waiters(list), expiry: isPassed ? expiry + remaining : entry?.expiry ?? expiry))
        let quiet: Int64 = list.quietPeriod(of: waiter.client, passes: older[obstacle]?.passes, at: now.microseconds)
        let stagger: Int64 =
            isPassed && held == 0 ? list.stagger(of: waiter.client, behind: older[obstacle]?.client) : 0
        return .reply(.held(remaining: remaining + stagger, quiet: Int32(min(quiet, waiter.budget * 750)), by: holder))
    }

    private func recordGrant(of name: LockName, on redis: inout InMemoryRedis) {
        let key: [UInt8] = Array(Keyspace.waitersKey(of: name).utf8)
        guard case .waiters(var list)? = redis.entry(key, at: now)?.value,
            list.recordGrant(to: waiter.client, at: now.microseconds)
        else { return }
        if list.isEmpty {
            redis.delete(key, at: now)
        } else {
            redis.set(key, to: InMemoryRedis.Entry(.waiters(list), expiry: now.milliseconds + WaiterList.ttl))
        }
    }

    private func read(_ key: [UInt8], on redis: InMemoryRedis) throws(ScriptError) -> Claim? {
        let fields =
            try redis.get(key, at: now)?.split(separator: Self.space, maxSplits: 4, omittingEmptySubsequences: false)
            ?? []
        let numbers = fields.dropLast().compactMap { Int64(String(decoding: $0, as: UTF8.self)) }
        guard numbers.count == 4 else { return nil }
        return Claim(client: numbers[0], since: numbers[1], grace: numbers[2], passes: numbers[3], holder: fields[4])
    }

    private func write(
        _ claim: Claim, to key: [UInt8], holder: ArraySlice<UInt8>, lasting milliseconds: Int64,
        on redis: inout InMemoryRedis
    ) {
        let passes = claim.passes + (claim.holder == holder ? 0 : 1)
        let value = Array("\(claim.client) \(claim.since) \(claim.grace) \(passes) ".utf8) + holder
        redis.set(key, value, expiringIn: milliseconds, at: now)
    }
}
