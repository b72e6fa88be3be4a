/// The names of the keys that the library keeps besides locks. Clients of all versions share them, and must agree.
package enum Keyspace {
    /// The node's own record (see the restart guard); never a lock.
    package static let bootKey = "redis-locks:boot"
    /// From which a lone server issues its fencing tokens.
    package static let sequenceKey = "{redis-locks:tokens}:fence"
    /// Where one of several nodes keeps the tokens that it has accepted.
    package static let lanesKey = "{redis-locks:lanes}:fence"
    /// A key that never exists, on which permissions are tried.
    static let probeKey = "{redis-locks:may}:fence"
    /// What every key with fencing tokens ends in.
    static let fenceSuffix = ":fence"
    /// Matches all of them, for SCAN.
    static let fencePattern = "{*}:fence"
    /// How long an idle sequence of a single name is kept, in ms.
    static let sequenceExpiry: Int64 = 7 * 86_400_000

    /// A lane is a stripe of fencing tokens. Names share lanes, so that a node keeps nothing of each name.
    package static let lanes = 1024

    /// By FNV-1a, 32 bits.
    static func lane(of name: [UInt8]) -> Int {
        var hash: UInt32 = 2_166_136_261
        for byte in name { hash = (hash ^ UInt32(byte)) &* 16_777_619 }
        return Int(hash % UInt32(lanes))
    }

    /// What a server process calls the name's lane, if all clients have the restart guard on, or all off: see ACQUIRE.
    static func laneMember(of name: LockName, runID: String, isGuarded: Bool) -> String {
        "\(runID.dropFirst(isGuarded ? 0 : 16).prefix(16)):\(name.lane)"
    }

    /// A key in the same cluster slot as the name, which the braces see to.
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

    /// The first braces put it in the name's slot. With the second, a plain lock's permission `~{prefix*}:fence` covers it.
    private static func key(_ purpose: String, of name: LockName) -> String {
        "{\(String(decoding: name.tag, as: UTF8.self))}:\(name.string):{\(purpose)}\(fenceSuffix)"
    }

    /// The id of a sequence's entry that stands for a token.
    static func sequenceID(of token: Int64) -> String { "\(token / 1000)-\(token % 1000)" }

    /// Where the failover guard keeps the ends of pauses. In a Cluster, the least number that gives a slot of the shard.
    static func termsKey(_ number: Int?) -> String { "\(termsPrefix)\(number.map { ":\($0)" } ?? "")}\(fenceSuffix)" }
    static let termsPrefix = "{redis-locks:terms"

    /// In a Redis Cluster each hash tag has a sequence of its own: a script may not use keys of different slots.
    static func sequenceKey(of name: LockName, isCluster: Bool) -> String {
        isCluster ? fenceKey(of: name) : sequenceKey
    }
}
