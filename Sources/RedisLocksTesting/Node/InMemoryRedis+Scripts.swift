import RedisLocks

/// The scripts of the wire protocol, ported line by line from the Lua files.
///
/// Lua's numbers are doubles, which represent every valid token exactly.
extension InMemoryRedis {
    /// ACQUIRE. `runID` is what the client believes the server's run_id to be.
    ///
    /// - Parameter others: the names whose lanes are raised. By default, they are the request's names.
    package mutating func acquire(
        _ request: AcquireRequest, lanesOf others: [LockName]? = nil, runID: [UInt8], at now: WallTime
    ) -> Reply {
        reply { redis throws(ScriptError) in
            try redis.runAcquire(request, lanesOf: others ?? request.names, runID: runID, at: now)
        }
    }

    /// RESUME.
    mutating func resume(_ request: AcquireRequest, at now: WallTime) throws(ScriptError) -> Reply {
        let name = request.names[0].bytes
        let holder = try get(name, at: now) ?? []
        guard
            holder == request.owner.bytes
                || request.handle?.secret.utf8.elementsEqual(holder.prefix(OwnerID.length)) == true
        else { return .array([.integer(0), .text(""), .integer(-1), .integer(now.microseconds)]) }
        var nameless = request
        nameless.names = []
        let reply = try runAcquire(nameless, lanesOf: request.names, runID: runID, at: now)
        if case .array(let fields) = reply, [.integer(1), .integer(2)].contains(fields[0]) {
            set(name, request.owner.bytes, expiringIn: request.ttl, at: now)
        }
        return reply
    }

    /// EXTEND.
    package mutating func extend(names: [LockName], owner: OwnerID, ttl: Int64, at now: WallTime) -> Reply {
        reply { redis throws(ScriptError) in
            guard try redis.owns(names, owner, at: now) else {
                return .array([.integer(0), .integer(now.microseconds)])
            }
            for name in names { redis.expire(name.bytes, in: ttl, at: now) }
            return .array([.integer(1), .integer(now.microseconds)])
        }
    }

    /// RELEASE.
    package mutating func release(names: [LockName], owner: OwnerID, at now: WallTime) -> Reply {
        reply { redis throws(ScriptError) in
            var deleted: Int64 = 0
            for name in names {
                guard try redis.get(name.bytes, at: now) == owner.bytes else { continue }
                if redis.delete(name.bytes, at: now) { deleted += 1 }
            }
            return .integer(deleted)
        }
    }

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

    private mutating func reply(
        _ script: (inout InMemoryRedis) throws(ScriptError) -> Reply
    ) -> Reply {
        do {
            return try script(&self)
        } catch {
            return .error(error.line)
        }
    }

    private func owns(_ names: [LockName], _ owner: OwnerID, at now: WallTime) throws(ScriptError) -> Bool {
        for name in names where try get(name.bytes, at: now) != owner.bytes { return false }
        return true
    }

    // MARK: ACQUIRE

    private mutating func runAcquire(
        _ request: AcquireRequest, lanesOf names: [LockName], runID: [UInt8], at now: WallTime
    ) throws(ScriptError) -> Reply {
        if let remaining = try quarantine(request, runID: runID, at: now) {
            return .array([.integer(-1), .text(""), .integer(remaining), .integer(now.microseconds)])
        }

        var mine = 0
        var free = 0
        var wait: Int64 = 0
        var by: [UInt8] = []
        for name in request.names {
            let holder = try get(name.bytes, at: now)
            if holder == request.owner.bytes {
                mine += 1
            } else if holder == nil {
                free += 1
            } else {
                let suffix = holder?.dropFirst(OwnerID.length) ?? []
                if HolderName.read(from: suffix) != nil { by = Array(suffix) }
                let left = self.remaining(name.bytes, at: now)
                if left < 0 { wait = -1 } else if wait >= 0, left > wait { wait = left }
            }
        }
        if mine + free < request.names.count {
            let holder = try get(request.names[0].bytes, at: now) ?? []
            let isQueue = request.names.count == 1 && holder.starts(with: Self.gatePrefix)
            return .array([
                .integer(0), isQueue ? .text("queue") : .text(by), .integer(wait), .integer(now.microseconds),
            ])
        }

        guard request.top < 9_007_199_254_740_991 else { return .error("EXHAUSTED fencing tokens") }
        var status = Int64(1)
        var top = request.top
        if request.top == 0 {
            top = try takeBlock(of: request.block, at: now)
        } else if let last = try propose(request, lanesOf: names, runID: runID, at: now) {
            status = 2
            top = last
        }
        for name in request.names { set(name.bytes, request.owner.bytes, expiringIn: request.ttl, at: now) }
        return .array([.integer(status), .text(String(top)), .integer(request.ttl), .integer(now.microseconds)])
    }

    /// Applies the restart guard. Returns the remaining quarantine in milliseconds, or `nil` if the node may vote.
    mutating func quarantine(
        _ request: AcquireRequest, runID: [UInt8], at now: WallTime
    ) throws(ScriptError) -> Int64? {
        let rule: RestartRule = request.restartRule(forProcess: processID.hashValue)
        guard case .quarantine(let length) = rule else { return try pause(rule, at: now) }
        let key = Array(keyspace.bootKey.utf8)
        let boot = try hash(key, at: now)
        let isSameProcess = boot[Boot.process] == runID
        var since = boot[Boot.since].flatMap(Lua.number)
        let mustStart = since.map { Double(now.milliseconds) < $0 } ?? true
        if mustStart || (!isSameProcess && !request.isDurable) {
            since = Double(now.milliseconds)
            try setField(Boot.process, of: key, to: runID, at: now)
            try setField(Boot.since, of: key, to: Array(Lua.format(Double(now.milliseconds)).utf8), at: now)
        } else if !isSameProcess, boot[Boot.kept] != runID {
            try setField(Boot.kept, of: key, to: runID, at: now)
        }
        if request.isDurable, let process = try hash(key, at: now)[Boot.process], boot[Boot.durable] != process {
            try setField(Boot.durable, of: key, to: process, at: now)
        }
        let rest = Double(length) - (Double(now.milliseconds) - (since ?? 0))
        let remaining: Double = max(rest, Double(try pause(.recordedPause, at: now) ?? 0))
        return remaining > 0 ? Int64(remaining) : nil
    }
}

/// The fields of the hash in which the restart guard records a server's start.
enum Boot {
    static let process = Array("rid".utf8)
    static let since = Array("since".utf8)
    /// The run_id of a durable server after a restart. The new process keeps voting with the earlier record.
    static let kept = Array("kept".utf8)
    /// Equal to `process` if a client has declared the server durable.
    static let durable: [UInt8] = Array("durable".utf8)
    static let state = Array("state".utf8)
    static let pauseEnd = Array("pause_end".utf8)
    static let reclaim: [UInt8] = Array("reclaim".utf8)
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

    /// `string.format('%.0f', number)`, up to 38 digits.
    static func format(_ number: Double) -> String {
        if number.magnitude < 1e18 { return String(Int64(number.rounded(.toNearestOrEven))) }
        guard number.isFinite, number.magnitude < 1e38 else { return String(describing: number) }
        return String(Int128(number.rounded(.toNearestOrEven)))
    }
}
