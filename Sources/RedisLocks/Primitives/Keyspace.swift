import Hiredis

/// The names of a client's keys and channels. Clients of all versions share them, and must agree.
///
/// Under a prefix, a key that is no lock is `PREFIXredis-locks:...:fence`. It has at most one pair of braces, because
/// Redis Cluster hashes the first pair, and Redis Enterprise may hash the last.
///
/// This is an immutable class, so that the keys which each request needs are built once, and are cheap to pass on.
package final class Keyspace: Sendable, Equatable {
    package static let unprefixed: Keyspace = Keyspace(.empty)

    /// What the keys besides locks end in, and what no lock's key may end in.
    static let fenceSuffix = ":fence"
    /// How long an idle sequence of a single name is kept, in ms.
    static let sequenceExpiry: Int64 = 7 * 86_400_000
    /// A lane is a stripe of fencing tokens. Names share lanes, so that a node keeps nothing of each name.
    package static let lanes = 1024

    package let prefix: KeyPrefix
    /// The node's own record (see the restart guard); never a lock.
    package let bootKey: String
    /// The stream from which a single node issues its fencing tokens.
    package let sequenceKey: String
    /// Where one of several nodes keeps the tokens that it has accepted.
    package let lanesKey: String

    package init(_ prefix: KeyPrefix) {
        self.prefix = prefix
        bootKey = prefix.isEmpty ? "redis-locks:boot" : Self.key("boot", under: prefix)
        sequenceKey = Self.key("tokens", under: prefix)
        lanesKey = Self.key("lanes", under: prefix)
    }

    package static func == (left: Keyspace, right: Keyspace) -> Bool { left.prefix == right.prefix }

    private static func key(_ purpose: String, under prefix: KeyPrefix) -> String {
        guard prefix.isEmpty else { return "\(prefix)redis-locks:\(purpose)\(fenceSuffix)" }
        return "{redis-locks:\(purpose)}\(fenceSuffix)"
    }

    // MARK: Keys and channels of a client

    /// A key that never exists, on which permissions are tried.
    var probeKey: String { Self.key("may", under: prefix) }

    /// The key that a client changes to check that it is notified.
    func trackingProbeKey(_ id: Int64) -> String { Self.key("told:\(id)", under: prefix) }

    /// A key that never exists. `tag` decides its slot, unless the prefix does.
    func shardingProbeKey(_ tag: String) -> String {
        guard prefix.hasTag else { return "\(prefix){redis-locks:\(tag)}\(Self.fenceSuffix)" }
        return Self.key(tag, under: prefix)
    }

    /// The key in which the failover guard records the ends of pauses. In a Cluster, `number` is the smallest that puts
    /// the key in one of the shard's slots.
    func termsKey(_ number: Int?) -> String { Self.key(number.map { "terms:\($0)" } ?? "terms", under: prefix) }

    func wakeChannel(_ id: UInt64) -> String { "\(prefix)redis-locks:wake:\(String(id, radix: 16))" }

    /// Redis sends invalidations to a connection that is subscribed to any channel.
    var invalidationChannel: String {
        prefix.isEmpty ? RedisSubscriber.invalidationChannel : "\(prefix)redis-locks:invalidate"
    }

    /// The SCAN pattern for all keys with fencing tokens.
    var fencePattern: String { prefix.isEmpty ? "{*}:fence" : Self.key("*", under: prefix) }

    /// Whether a key that matches ``fencePattern`` is a guard's record, which a server has before it grants any lock.
    func isGuardRecord(_ key: String) -> Bool {
        let terms: String = prefix.isEmpty ? "{redis-locks:terms" : "\(prefix)redis-locks:terms:"
        return key == bootKey || key.hasPrefix(terms)
    }

    /// Whether a key that matches ``fencePattern`` is one that clients write while they wait.
    func isOfWaiters(_ key: String) -> Bool {
        ["tickets", "order", "expiries", "next", "waiters"].contains { purpose in
            if prefix.isEmpty { return key.hasSuffix(":{\(purpose)}\(Self.fenceSuffix)") }
            return key.hasPrefix("\(prefix)redis-locks:\(purpose):") || key.hasSuffix("}:\(purpose)\(Self.fenceSuffix)")
        }
    }

    // MARK: Keys of a name

    /// In a Redis Cluster each hash tag has a sequence of its own: a script may not use keys of different slots.
    func sequenceKey(of name: LockName, isCluster: Bool) -> String {
        isCluster ? Self.fenceKey(of: name) : sequenceKey
    }

    /// The sequence of a name in a Cluster. Its hash tag puts it in the name's slot.
    package static func fenceKey(of name: LockName) -> String {
        let tag: String = String(decoding: name.tag, as: UTF8.self)
        guard name.isPrefixed else { return "{\(tag)}\(fenceSuffix)" }
        let prefix: KeyPrefix = name.prefix
        return key(prefix.hasTag ? "tokens" : "{\(tag)}:tokens", under: prefix)
    }

    /// The lock itself, its tickets, their order, and their expiries.
    package static func queueKeys(of name: LockName) -> [String] {
        [name.key] + ["tickets", "order", "expiries"].map { key($0, of: name) }
    }

    /// The claim of the oldest waiter for a plain lock.
    package static func claimKey(of name: LockName) -> String { key("next", of: name) }

    /// The clients that wait for a plain lock, oldest first.
    package static func waitersKey(of name: LockName) -> String { key("waiters", of: name) }

    /// The last occurrence of a periodic job that has run.
    package static func occurrenceKey(of name: LockName) -> String { key("done", of: name) }

    /// The last run of a periodic job that has started.
    package static func attemptKey(of name: LockName) -> String { key("attempt", of: name) }

    /// What has become of a scheduled job's latest occurrence.
    package static func accountKey(of name: LockName) -> String { key("account", of: name) }

    /// The earliest start of a scheduled job's service.
    package static func firstStartKey(of name: LockName) -> String { key("start", of: name) }

    /// The keys that a lock without a prefix may use, as ACL patterns.
    static func patterns(of name: LockName) -> [String] {
        [name.key, fenceKey(of: name), key("*", of: name), key("*", under: .empty), unprefixed.bootKey]
    }

    /// A key in the name's slot.
    private static func key(_ purpose: String, of name: LockName) -> String {
        guard name.isPrefixed else {
            // The second pair of braces makes the key match a plain lock's ACL pattern, such as `~{seat:*}:fence`.
            return "{\(String(decoding: name.tag, as: UTF8.self))}:\(name.key):{\(purpose)}\(fenceSuffix)"
        }
        // The order differs, or the names `a` and `{shop:a}` would get the same key under `shop:`.
        if name.hasTag { return key("\(purpose):\(name.string)", under: name.prefix) }
        return key("{\(name.key)}:\(purpose)", under: name.prefix)
    }

    // MARK: Tokens

    /// Hashes a lock's key to its lane with 32-bit FNV-1a.
    static func lane(of name: [UInt8]) -> Int {
        var hash: UInt32 = 2_166_136_261
        for byte in name { hash = (hash ^ UInt32(byte)) &* 16_777_619 }
        return Int(hash % UInt32(lanes))
    }

    /// How a server process is named in its lanes, which are the sorted-set members "process:lane".
    /// `Scripts/Parts/lanes.lua` says why that depends on the restart guard.
    static func laneProcess(runID: String, isGuarded: Bool) -> Substring.UTF8View {
        runID.utf8.dropFirst(isGuarded ? 0 : 16).prefix(16)
    }

    static func laneMember(_ lane: Int, of process: Substring.UTF8View) -> String { "\(Substring(process)):\(lane)" }

    /// The id of a sequence's entry that stands for a token.
    static func sequenceID(of token: Int64) -> String { "\(token / 1000)-\(token % 1000)" }
}
