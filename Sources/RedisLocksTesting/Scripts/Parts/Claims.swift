import RedisLocks

/// The model of `Parts/claims.lua`, for one request of one waiter.
struct Claims {
    struct Claim {
        var client: Int64
        var since: Int64
        var grace: Int64
        var passes: Int64
        var holder: ArraySlice<UInt8>
        var isOwn: Bool = false
        var isOlder: Bool = false
    }

    /// What the survey has found for one name.
    struct Finding {
        let name: LockName
        let key: [UInt8]
        let isFree: Bool
        /// The beginning of the name's value, if somebody else holds it.
        let holder: ArraySlice<UInt8>?
        let claim: Claim?

        var isUnmoved: Bool {
            guard let claim, claim.isOwn || claim.isOlder else { return false }
            return claim.holder == holder && claim.passes < 2
        }
    }

    private static let space: UInt8 = UInt8(ascii: " ")

    private let waiter: WaiterClaim
    private let now: WallTime
    private var findings: [Finding] = []
    /// How many of the names others hold.
    private(set) var held: Int = 0
    private(set) var hasOneHolder: Bool = true
    /// The name among whose waiters the request waits.
    private(set) var obstacle: Finding?
    /// For how many ms a free name is still kept for another waiter.
    private(set) var reserved: Int64?
    /// The keys of the claims that a grant deletes.
    private(set) var spent: [[UInt8]] = []

    private var since: Int64 { now.microseconds - waiter.age }

    init(surveying names: [LockName], owner: OwnerID, _ waiter: WaiterClaim, on redis: InMemoryRedis, at now: WallTime)
        throws(ScriptError)
    {
        self.waiter = waiter
        self.now = now
        var holders: Set<[UInt8]> = []
        for name in names {
            let key: [UInt8] = Array(Keyspace.claimKey(of: name).utf8)
            let value: [UInt8]? = try redis.get(name.bytes, at: now)
            let holder: [UInt8]? = value == owner.bytes ? nil : value
            let claim: Claim? = try readClaim(key, on: redis)
            findings.append(
                Finding(name: name, key: key, isFree: value == nil, holder: holder?.prefix(8), claim: claim))
            guard let holder else { continue }
            held += 1
            holders.insert(holder)
            obstacle = obstacle ?? findings.last
        }
        hasOneHolder = holders.count <= 1
    }

    mutating func updateClaims(on redis: inout InMemoryRedis) {
        let isBlocked: Bool = isBlocked(on: redis)
        for finding in findings {
            if let claim = finding.claim, claim.isOlder {
                guard let rest = honourClaim(claim, finding, on: &redis) else { continue }
                reserved = max(reserved ?? 0, rest)
                obstacle = obstacle ?? finding
            } else if !isBlocked || finding.isUnmoved {
                if finding.claim != nil { spent.append(finding.key) }
                let joinsQueue: Bool = findings.count == 1 && finding.holder == InMemoryRedis.gatePrefix[...]
                if waiter.budget > 0, !joinsQueue { leaveClaim(finding, on: &redis) }
            } else if finding.claim?.isOwn == true {
                redis.delete(finding.key, at: now)
            }
        }
    }

    private func isBlocked(on redis: InMemoryRedis) -> Bool {
        guard waiter.isListed, !hasOneHolder, waiter.age > WaiterList.longHold else { return false }
        return findings.contains { $0.isUnmoved && !redis.isBusy($0.name, at: now) }
    }

    private func honourClaim(_ claim: Claim, _ finding: Finding, on redis: inout InMemoryRedis) -> Int64? {
        let rest: Int64 = redis.remaining(finding.key, at: now)
        if let holder = finding.holder, holder != claim.holder {
            writeClaim(claim, to: finding.key, holder: holder, lasting: max(rest, 1), on: &redis)
        }
        guard finding.isFree, claim.passes < 2 || claim.passes.isMultiple(of: 8) else { return nil }
        if (0...claim.grace).contains(rest) { return rest }
        redis.expire(finding.key, in: claim.grace, at: now)
        return claim.grace
    }

    private func leaveClaim(_ finding: Finding, on redis: inout InMemoryRedis) {
        let left: Int64 = redis.remaining(finding.name.bytes, at: now)
        guard let holder = finding.holder, left >= 0 else { return }
        var claim = Claim(client: waiter.client, since: since, grace: waiter.grace, passes: 0, holder: holder)
        if let own = finding.claim, own.isOwn { claim = own }
        if held > 1, claim.holder == holder { claim.passes = max(claim.passes, 1) }
        (claim.since, claim.grace) = (min(claim.since, since), waiter.grace)
        writeClaim(claim, to: finding.key, holder: holder, lasting: min(left + waiter.grace, waiter.budget), on: &redis)
    }

    private func readClaim(_ key: [UInt8], on redis: InMemoryRedis) throws(ScriptError) -> Claim? {
        let value: [UInt8] = try redis.get(key, at: now) ?? []
        let fields: [ArraySlice<UInt8>] = value.split(
            separator: Self.space, maxSplits: 4, omittingEmptySubsequences: false)
        let numbers: [Int64] = fields.dropLast().compactMap { Int64(String(decoding: $0, as: UTF8.self)) }
        guard numbers.count == 4 else { return nil }
        var claim = Claim(
            client: numbers[0], since: numbers[1], grace: numbers[2], passes: numbers[3], holder: fields[4])
        claim.isOwn = claim.client == waiter.client
        claim.isOlder = !claim.isOwn && claim.since <= since
        return claim
    }

    private func writeClaim(
        _ claim: Claim, to key: [UInt8], holder: ArraySlice<UInt8>, lasting milliseconds: Int64,
        on redis: inout InMemoryRedis
    ) {
        let passes: Int64 = claim.passes + (claim.holder == holder ? 0 : 1)
        let value: [UInt8] = Array("\(claim.client) \(claim.since) \(claim.grace) \(passes) ".utf8) + holder
        redis.set(key, value, expiringIn: milliseconds, at: now)
    }
}
