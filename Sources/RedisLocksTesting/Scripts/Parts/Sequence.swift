import RedisLocks

/// The last id of a stream. A single node uses stream ids as its fencing tokens, and never reads the entries.
package struct StreamID: Sendable, Equatable {
    package var milliseconds: Int64
    package var index: Int64

    package init(milliseconds: Int64, index: Int64) {
        self.milliseconds = milliseconds
        self.index = index
    }

    /// The id that stands for a token.
    init(token: Int64) {
        self.init(milliseconds: token / 1000, index: token % 1000)
    }

    package var token: Int64 { milliseconds * 1000 + index }
}

/// The model of `Parts/sequence.lua`.
extension InMemoryRedis {
    var sequenceKey: [UInt8] { Array(keyspace.sequenceKey.utf8) }
    /// By how many microseconds a new sequence begins ahead of the clock.
    static let sequenceLead: Int64 = 5000

    /// Returns whether the sequence was behind `top`.
    mutating func raiseSequence(to top: Int64, at now: WallTime) -> Bool {
        if case .stream(let last)? = entry(sequenceKey, at: now)?.value, last.token >= top { return false }
        set(sequenceKey, to: Entry(.stream(last: StreamID(token: top))))
        return true
    }

    mutating func issueTokens(block: Int64, at now: WallTime) throws(ScriptError) -> NodeReply {
        var top = now.microseconds + Self.sequenceLead + block - 1
        let next = try addNext(to: sequenceKey, at: now)
        if let next {
            let last = next.index + block - 1
            top = last > 999 ? (next.milliseconds + 1) * 1000 + block - 1 : next.milliseconds * 1000 + last
        }
        guard top <= LockScripts.greatestToken else { throw .exhausted }
        if StreamID(token: top) != next { try add(StreamID(token: top), to: sequenceKey, at: now) }
        return .granted(top: top)
    }

    /// `XADD key NOMKSTREAM * ...`. The new id is the current time, or the next id if the clock is behind the stream.
    private mutating func addNext(to key: [UInt8], at now: WallTime) throws(ScriptError) -> StreamID? {
        guard let last = try stream(key, at: now) else { return nil }
        let next =
            now.milliseconds > last.milliseconds
            ? StreamID(milliseconds: now.milliseconds, index: 0)
            : StreamID(milliseconds: last.milliseconds, index: last.index + 1)
        try add(next, to: key, at: now)
        return next
    }

    private func stream(_ key: [UInt8], at now: WallTime) throws(ScriptError) -> StreamID? {
        switch entry(key, at: now)?.value {
        case .stream(let last): return last
        case nil: return nil
        case .string, .hash, .lanes, .queue, .waiters: throw .wrongType
        }
    }

    /// `XADD key MAXLEN 0 id ...`
    private mutating func add(_ id: StreamID, to key: [UInt8], at now: WallTime) throws(ScriptError) {
        _ = try stream(key, at: now)
        set(key, to: Entry(.stream(last: id), expiry: entry(key, at: now)?.expiry))
    }
}
