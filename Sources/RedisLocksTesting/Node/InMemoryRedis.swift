import RedisLocks

/// The state of a Redis server that the lock scripts can see: strings, hashes, stream ids, lanes and the run_id.
///
/// Every call takes the time of the server's wall clock, so that the test bed or the simulator controls time and drift.
/// Keys expire lazily, which no client can distinguish from expiry in Redis.
package struct InMemoryRedis: Sendable, Equatable {
    package enum Value: Sendable, Equatable {
        case string([UInt8])
        case hash([[UInt8]: [UInt8]])
        case stream(last: StreamID)
        case lanes(Lanes)
        case queue(TicketQueue)
        case waiters(WaiterList)
    }

    package struct Entry: Sendable, Equatable {
        package var value: Value
        /// When the key expires, in milliseconds of the server's wall clock, or `nil` if it never does.
        package var expiry: Int64?
        /// Counts writes that may leave the entry otherwise unchanged, because Redis notifies clients of those, too.
        var touches = 0

        package init(_ value: Value, expiry: Int64? = nil) {
            self.value = value
            self.expiry = expiry
        }
    }

    /// A message that announces a ticket's admission.
    package struct Publication: Sendable, Equatable {
        package let channel: String
        package let owner: OwnerID
    }

    /// 40 hexadecimal digits that change with every start of the process.
    package var runID: [UInt8]
    /// `master_replid2` of a server that was promoted.
    package var promotion: String = ""
    /// `master_replid`, which the failover guard checks.
    package var term: String = ""
    /// When the process started, by its own wall clock. INFO counts the uptime from this time.
    package var started = WallTime(microseconds: 0)
    /// The channels that have a subscriber.
    package var channels: Set<String> = []
    /// The published messages. The code that drives the server delivers and removes them.
    package var outbox: [Publication] = []
    /// The keys that this server's clients pass to the scripts.
    let keyspace: Keyspace
    private var entries: [[UInt8]: Entry] = [:]

    package init(runID: [UInt8], keyspace: Keyspace = .unprefixed) {
        self.keyspace = keyspace
        self.runID = runID
    }

    // MARK: Keys

    /// Every key that has not expired.
    package func keys(at now: WallTime) -> [[UInt8]: Entry] {
        entries.filter { !Self.isExpired($0.value, at: now) }
    }

    package func entry(_ key: [UInt8], at now: WallTime) -> Entry? {
        guard let entry = entries[key], !Self.isExpired(entry, at: now) else { return nil }
        return entry
    }

    package mutating func set(_ key: [UInt8], to entry: Entry) {
        entries[key] = entry
    }

    /// Returns whether the key existed.
    @discardableResult
    package mutating func delete(_ key: [UInt8], at now: WallTime) -> Bool {
        let existed = entry(key, at: now) != nil
        entries[key] = nil
        return existed
    }

    /// The earliest time, in microseconds, at which the server can restart without data and not reissue a token.
    func safeRestart(at now: WallTime) -> Int64 {
        let tokens = keys(at: now).compactMap { key, entry -> Int64? in
            switch entry.value {
            case .stream(let last) where key.suffix(6) == Array(":fence".utf8)[...]: last.token - Self.sequenceLead
            case .lanes(let lanes): lanes.last
            case .string, .hash, .stream, .queue, .waiters: nil
            }
        }
        return (tokens.max() ?? -1) + 1
    }

    package mutating func flush() {
        entries.removeAll()
    }

    /// Redis keeps a key through its last millisecond.
    private static func isExpired(_ entry: Entry, at now: WallTime) -> Bool {
        entry.expiry.map { now.milliseconds > $0 } ?? false
    }
}

/// The time of a server's wall clock, as `TIME` returns it.
package struct WallTime: Sendable, Hashable, Comparable {
    package var microseconds: Int64

    package init(microseconds: Int64) {
        self.microseconds = microseconds
    }

    package var milliseconds: Int64 { microseconds / 1000 }

    package static func < (left: WallTime, right: WallTime) -> Bool {
        left.microseconds < right.microseconds
    }
}

// MARK: - Commands inside scripts

/// An error raised by a command or by Lua itself: it ends the script, and what was written stays written.
package struct ScriptError: Error {
    let line: String

    init(_ line: String) {
        self.line = line
    }

    static let wrongType = ScriptError("WRONGTYPE Operation against a key holding the wrong kind of value")
    static let exhausted = ScriptError("EXHAUSTED fencing tokens")
}

extension InMemoryRedis {
    package func get(_ key: [UInt8], at now: WallTime) throws(ScriptError) -> [UInt8]? {
        switch entry(key, at: now)?.value {
        case .string(let bytes): return bytes
        case .hash, .stream, .lanes, .queue, .waiters: throw .wrongType
        case nil: return nil
        }
    }

    func hash(_ key: [UInt8], at now: WallTime) throws(ScriptError) -> [[UInt8]: [UInt8]] {
        switch entry(key, at: now)?.value {
        case .hash(let fields): return fields
        case .string, .stream, .lanes, .queue, .waiters: throw .wrongType
        case nil: return [:]
        }
    }

    static let gatePrefix = Array("tickets:".utf8)

    package static func queueKey(of name: LockName) -> [UInt8] { Array(Keyspace.queueKeys(of: name)[1].utf8) }

    package func queue(of name: LockName, at now: WallTime) -> TicketQueue? {
        if case .queue(let queue)? = entry(Self.queueKey(of: name), at: now)?.value { queue } else { nil }
    }

    mutating func publish(_ owner: OwnerID, on channel: String) {
        if channels.contains(channel) { outbox.append(Publication(channel: channel, owner: owner)) }
    }

    mutating func setField(_ field: [UInt8], of key: [UInt8], to value: [UInt8], at now: WallTime) throws(ScriptError) {
        var fields = try hash(key, at: now)
        fields[field] = value
        entries[key] = Entry(.hash(fields), expiry: entry(key, at: now)?.expiry)
    }

    /// `SET key value PX milliseconds`: replaces whatever was there, of any type.
    mutating func set(_ key: [UInt8], _ value: [UInt8], expiringIn milliseconds: Int64, at now: WallTime) {
        entries[key] = Entry(.string(value), expiry: now.milliseconds + milliseconds)
    }

    /// `PTTL key`: -1 without expiry, -2 without key.
    func remaining(_ key: [UInt8], at now: WallTime) -> Int64 {
        guard let entry = entry(key, at: now) else { return -2 }
        return entry.expiry.map { max(0, $0 - now.milliseconds) } ?? -1
    }

    /// `PEXPIRE key milliseconds`.
    mutating func expire(_ key: [UInt8], in milliseconds: Int64, at now: WallTime) {
        guard var entry = entry(key, at: now) else { return }
        entry.expiry = now.milliseconds + milliseconds
        entries[key] = entry
    }
}
