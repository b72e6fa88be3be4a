import RedisLocks

/// The scripts for jobs and operators, ported line by line from the Lua files.
///
/// Lua's numbers are doubles, which represent every valid token exactly.
extension InMemoryRedis {
    /// OCCURRENCE.
    mutating func record(_ occurrence: Occurrence, at now: WallTime) throws(ScriptError) -> Occurrence.Verdict {
        guard occurrence.instant - occurrence.maximumLead <= now.milliseconds else { return .tooEarly }
        let key = Array(Keyspace.occurrenceKey(of: occurrence.name).utf8)
        let mine = Array("\(occurrence.instant) ".utf8) + (occurrence.runID?.bytes ?? [])
        if let kept = try get(key, at: now), kept != mine,
            Lua.number(Array(kept.prefix { $0 != UInt8(ascii: " ") })) ?? -1 >= Double(occurrence.instant)
        {
            return .done
        }
        let retention = max(occurrence.retention, remaining(key, at: now))
        if occurrence.runID != nil { set(key, mine, expiringIn: retention, at: now) }
        return .due
    }

    /// READ HOLDER.
    func holding(of name: LockName, at now: WallTime) -> Holding? {
        let left = remaining(name.bytes, at: now)
        guard left >= 0, let value = try? get(name.bytes, at: now) else { return nil }
        if value.starts(with: Self.gatePrefix) { return Holding(.tickets, remaining: left) }
        let digits = value.prefix(while: "0123456789abcdef".utf8.contains).count
        let holderName = HolderName.read(from: value.dropFirst(digits))
        guard digits == OwnerID.length, holderName != nil || value.count == digits else { return nil }
        return Holding(.plain(holderName: holderName), remaining: left)
    }

    /// SCAN, in one page.
    func scan(for prefix: String, at now: WallTime) -> KeyScan {
        keys(at: now).keys.reduce(into: KeyScan()) { scan, key in
            guard key.starts(with: keyspace.prefix.bytes + prefix.utf8),
                let holding = holding(of: LockName(key: key), at: now)
            else { return }
            scan.add(key, under: keyspace.prefix, isProbable: holding.kind == .plain(holderName: nil))
        }
    }

    mutating func lastAttempt(
        of name: LockName, writing attempt: RunAttempt?, keeping retention: Int64, at now: WallTime
    ) throws(ScriptError) -> RunAttempt? {
        let key = Array(Keyspace.attemptKey(of: name).utf8)
        guard let attempt else { return try get(key, at: now).flatMap(RunAttempt.init) }
        set(key, Array(attempt.record.utf8), expiringIn: retention, at: now)
        return nil
    }

    package mutating func account(
        of name: LockName, writing account: JobAccount?, keeping retention: Int64, at now: WallTime
    )
        throws(ScriptError) -> JobAccount?
    {
        let key: [UInt8] = Array(Keyspace.accountKey(of: name).utf8)
        guard let account else { return try get(key, at: now).flatMap(JobAccount.init) }
        set(key, Array(account.record.utf8), expiringIn: retention, at: now)
        return nil
    }

    /// FIRST START.
    mutating func firstStart(of name: LockName, atLatest time: Int64, keeping retention: Int64, at now: WallTime)
        throws(ScriptError) -> Int64
    {
        let key: [UInt8] = Array(Keyspace.firstStartKey(of: name).utf8)
        let kept: Int64? = Int64(String(decoding: try get(key, at: now) ?? [], as: UTF8.self))
        if let kept, kept <= time { return kept }
        set(key, Array("\(time)".utf8), expiringIn: retention, at: now)
        return time
    }

    /// FORGET RUN. If `occurrence` is `nil`, the record is only read.
    mutating func lastRun(of name: LockName, forgetting occurrence: Int64?, at now: WallTime) throws(ScriptError)
        -> LockStatus.Run?
    {
        let key = Array(Keyspace.occurrenceKey(of: name).utf8)
        if let occurrence, try get(key, at: now)?.starts(with: "\(occurrence) ".utf8) == true {
            set(key, Array("\(occurrence - 1) forgotten".utf8), expiringIn: remaining(key, at: now), at: now)
        }
        return LockStatus.Run(record: String(decoding: try get(key, at: now) ?? [], as: UTF8.self))
    }
}

/// The number conversions of Lua 5.1.
enum Lua {
    /// `tonumber(text)`: spaces around it do not matter; hexadecimal and exponents are read, as `strtod` does.
    static func number(_ text: [UInt8]) -> Double? {
        if let digits = digits(text) { return Double(digits) }
        let isSpace = { (byte: UInt8) in byte == 0x20 || (0x09...0x0D).contains(byte) }
        let trimmed = text.drop(while: isSpace).reversed().drop(while: isSpace).reversed()
        return Double(String(decoding: Array(trimmed), as: UTF8.self))
    }

    /// A fast path for plain decimal digits, which covers nearly every number.
    private static func digits(_ text: [UInt8]) -> Int64? {
        guard !text.isEmpty, text.count <= 18 else { return nil }
        var number: Int64 = 0
        for byte in text {
            guard (0x30...0x39).contains(byte) else { return nil }
            number = number &* 10 &+ Int64(byte &- 0x30)
        }
        return number
    }
}
