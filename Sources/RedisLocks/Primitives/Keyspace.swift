/// The names of the keys that the library keeps besides locks. Clients of all versions share them, and must agree.
package enum Keyspace {
    /// The node's own record (see the restart guard); never a lock.
    package static let bootKey = "redis-locks:boot"
    /// The stream from which a single node issues its fencing tokens.
    package static let sequenceKey = "{redis-locks:tokens}:fence"
    /// Where one of several nodes keeps the tokens that it has accepted.
    package static let lanesKey = "{redis-locks:lanes}:fence"
    /// A key that never exists, on which permissions are tried.
    static let probeKey = "{redis-locks:may}:fence"
    /// What every key with fencing tokens ends in.
    static let fenceSuffix = ":fence"
    /// The SCAN pattern for all keys with fencing tokens.
    static let fencePattern = "{*}:fence"
    /// How long an idle sequence of a single name is kept, in ms.
    static let sequenceExpiry: Int64 = 7 * 86_400_000

    /// A lane is a stripe of fencing tokens. Names share lanes, so that a node keeps nothing of each name.
    package static let lanes = 1024

    /// Hashes a name to its lane with 32-bit FNV-1a.
    static func lane(of name: [UInt8]) -> Int {
        var hash: UInt32 = 2_166_136_261
        for byte in name { hash = (hash ^ UInt32(byte)) &* 16_777_619 }
        return Int(hash % UInt32(lanes))
    }

    /// The sorted-set member for the name's lane in one server process. This assumes that all clients have the restart
    /// guard on, or all have it off: see ACQUIRE.
    static func laneMember(of name: LockName, runID: String, isGuarded: Bool) -> String {
        "\(runID.dropFirst(isGuarded ? 0 : 16).prefix(16)):\(name.lane)"
    }

    /// A key whose hash tag puts it in the same Cluster slot as the name.
    package static func fenceKey(of name: LockName) -> String {
        "{\(String(decoding: name.tag, as: UTF8.self))}\(fenceSuffix)"
    }

    /// The name itself, its tickets, their order, and their expiries.
    package static func queueKeys(of name: LockName) -> [String] {
        [name.string] + ["tickets", "order", "expiries"].map { key($0, of: name) }
    }

    /// The claim of the oldest waiter for a plain lock.
    package static func claimKey(of name: LockName) -> String { key("next", of: name) }

    /// The last occurrence of a periodic job that has run.
    package static func occurrenceKey(of name: LockName) -> String { key("done", of: name) }

    /// The last run of a periodic job that has started.
    package static func attemptKey(of name: LockName) -> String { key("attempt", of: name) }

    /// The keys that a lock may use, as ACL patterns.
    static func patterns(of name: LockName) -> [String] {
        [name.string, fenceKey(of: name), key("*", of: name), "{redis-locks:*}\(fenceSuffix)", bootKey]
    }

    /// The first pair of braces puts the key in the name's slot. The second makes it match a plain lock's ACL pattern,
    /// `~{prefix*}:fence`.
    private static func key(_ purpose: String, of name: LockName) -> String {
        "{\(String(decoding: name.tag, as: UTF8.self))}:\(name.string):{\(purpose)}\(fenceSuffix)"
    }

    /// The id of a sequence's entry that stands for a token.
    static func sequenceID(of token: Int64) -> String { "\(token / 1000)-\(token % 1000)" }

    /// The key in which the failover guard records the ends of pauses. In a Cluster, `number` is the smallest that puts
    /// the key in one of the shard's slots.
    static func termsKey(_ number: Int?) -> String { "\(termsPrefix)\(number.map { ":\($0)" } ?? "")}\(fenceSuffix)" }
    static let termsPrefix = "{redis-locks:terms"

    /// In a Redis Cluster each hash tag has a sequence of its own: a script may not use keys of different slots.
    static func sequenceKey(of name: LockName, isCluster: Bool) -> String {
        isCluster ? fenceKey(of: name) : sequenceKey
    }
}
