import Hiredis

/// Decodes the scripts' replies. Each function returns `nil` for a reply that our scripts never give.
enum ScriptReply {
    /// The replies of all granting scripts, which `Scripts/Parts/replies.lua` lists.
    static func acquire(_ value: RedisValue) -> NodeReply? {
        guard let fields = value.array, fields.count >= 2 else { return nil }
        let number: Int64? = fields[1].integer
        switch (fields[0].string, fields.count) {
        case ("granted", 3): return top(fields[1]).map { .granted(top: $0) }
        case ("passed", 3): return top(fields[1]).map { .passed(top: $0) }
        case ("held", 4): return number.map { .held(remaining: known($0), by: holderName(fields[2])) }
        case ("held", 5):
            guard let number, let quiet = fields[3].integer, (0...1_000_000).contains(quiet) else { return nil }
            return .held(remaining: known(number), quiet: Int32(quiet), by: holderName(fields[2]))
        case ("held_by_tickets", 3): return number.map { .heldByTickets(remaining: known($0)) }
        case ("paused", 3): return number.map { .quarantined(remaining: max($0, 0)) }
        case ("other_term", 2): return .otherTerm
        case ("queue_is_full", 2): return .queueIsFull
        case ("queued", 8): return place(fields).map(NodeReply.queued)
        default: return nil
        }
    }

    private static func known(_ wait: Int64) -> Int64? { wait < 0 ? nil : wait }

    private static func place(_ fields: [RedisValue]) -> QueuePlace? {
        guard let number = fields[1].integer, plausibleTimes.contains(number),
            let nextExpiry = fields[2].integer, nextExpiry >= 0,
            let position = fields[3].integer, (1..<LockTicket.sharedLimit).contains(position)
        else { return nil }
        return QueuePlace(
            number: number, position: Int(position), nextExpiry: min(nextExpiry, 86_400_000),
            isShutOut: fields[4].integer == 1, isAnnounced: fields[5].integer == 1, holderName: holderName(fields[6]))
    }

    private static func holderName(_ value: RedisValue) -> String? {
        if case .bulk(let suffix) = value { HolderName.read(from: suffix) } else { nil }
    }

    static func holding(_ value: RedisValue) -> NodeReply? {
        guard let fields = value.array else { return nil }
        guard fields.count == 2, let remaining = fields[0].integer else { return .holding(nil) }
        let kind: Holding.Kind = fields[1].string == "queue" ? .tickets : .plain(holderName: holderName(fields[1]))
        return .holding(Holding(kind, remaining: remaining))
    }

    static func lastRun(_ value: RedisValue) -> NodeReply? { .lastRun(value.string.flatMap(LockStatus.Run.init)) }

    static func lastAttempt(_ value: RedisValue) -> NodeReply? {
        if case .bulk(let record) = value { .lastAttempt(RunAttempt(record: record)) } else { .lastAttempt(nil) }
    }

    static func account(_ value: RedisValue) -> NodeReply? {
        if case .bulk(let record) = value { .account(JobAccount(record: record)) } else { .account(nil) }
    }

    static func firstStart(_ value: RedisValue) -> NodeReply? { value.integer.map(NodeReply.firstStart) }

    static func queue(_ value: RedisValue) -> NodeReply? {
        guard let fields = value.array, fields.count == 3, let waiting = fields[0].integer,
            let admitted = fields[1].integer, let holders = fields[2].array
        else { return nil }
        return .queue(
            LockStatus.Queue(holders: holders.compactMap(holder), admitted: Int(admitted), waiting: Int(waiting)))
    }

    private static func holder(_ value: RedisValue) -> LockStatus.Holder? {
        guard let fields = value.array, fields.count == 6, let token = top(fields[0]), let weight = fields[1].integer,
            let limit = fields[2].integer, let left = fields[3].integer, left >= 0
        else { return nil }
        let metadata = fields[4].string
        let ticket = LockTicket(
            weight: weight, limit: limit, role: metadata == nil ? .explicit : .candidate, metadata: metadata ?? "")
        return LockStatus.Holder(ticket, token: token, remaining: .milliseconds(left), name: holderName(fields[5]))
    }

    static func occurrence(_ value: RedisValue) -> NodeReply? {
        value.integer.flatMap(Occurrence.Verdict.init).map(NodeReply.occurrence)
    }

    /// Converts the stream id `ms-i` to the token ms * 1000 + i. An id with an `i` of 1000 or more has no token.
    static func token(id: RedisValue) -> Int64? {
        guard case .bulk(let bytes) = id, bytes.count <= 20 else { return nil }
        var milliseconds = Int64(0)
        var index = Int64(0)
        var isIndex = false
        for byte in bytes {
            if byte == UInt8(ascii: "-"), !isIndex {
                isIndex = true
                continue
            }
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) else { return nil }
            let digit = Int64(byte - UInt8(ascii: "0"))
            if isIndex { index = index &* 10 &+ digit } else { milliseconds = milliseconds &* 10 &+ digit }
        }
        guard isIndex, index < 1000, plausibleTimes.contains(milliseconds) else { return nil }
        let token = milliseconds &* 1000 &+ index
        return token < plausibleTimes.upperBound - 1 ? token : nil
    }

    static func extend(_ value: RedisValue) -> NodeReply? {
        guard let elements = value.array, elements.count == 2, case .integer(let status) = elements[0] else {
            return nil
        }
        switch status {
        case 1: return .extended
        case 0: return .notOurs
        default: return nil
        }
    }

    static func release(_ value: RedisValue) -> NodeReply? {
        guard case .integer(let count) = value, count >= 0 else { return nil }
        return .released(count)
    }

    /// PTTL: -2 means no key, -1 no expiry.
    static func look(_ value: RedisValue) -> NodeReply? {
        guard case .integer(let remaining) = value else { return nil }
        guard remaining != -2 else { return .free }
        return .held(remaining: remaining >= 0 ? remaining : nil)
    }

    static func ping(_ value: RedisValue) -> NodeReply? {
        value.string == "PONG" ? .pong : nil
    }

    /// Bounds the times that a server reports, so that calculations with them cannot overflow.
    private static let plausibleTimes: Range<Int64> = 1..<9_007_199_254_740_992

    /// The server's clock in microseconds: the last element of what ACQUIRE and EXTEND answer.
    static func serverTime(_ value: RedisValue) -> Int64? {
        guard let elements = value.array, case .integer(let time)? = elements.last else { return nil }
        return plausibleTimes.contains(time) ? time : nil
    }

    /// The server's clock in microseconds, as TIME tells it.
    static func time(_ value: RedisValue) -> Int64? {
        guard let time = value.array, time.count == 2, let seconds = time[0].integer,
            let microseconds = time[1].integer,
            (0..<plausibleTimes.upperBound / 1_000_000).contains(seconds), (0..<1_000_000).contains(microseconds)
        else { return nil }
        return seconds * 1_000_000 + microseconds
    }

    /// The last token of a lane, or of the sequence that `XINFO STREAM` describes.
    private static func lastToken(_ value: RedisValue) -> Int64? {
        guard let fields = value.array, let name = fields.firstIndex(where: { $0.string == "last-generated-id" }),
            name + 1 < fields.count
        else { return value.integer ?? value.string.flatMap(Double.init).flatMap { Int64(exactly: $0) } }
        return token(id: fields[name + 1])
    }

    /// The replies to PTTL (-2 means no key, -1 no expiry), the last token, HMGET of the boot record, and TIME.
    ///
    /// - Parameter believesRecord: whether the server also counts as durable if another client has declared it so.
    static func inspection(_ values: [RedisValue], runID: String, isDurable: Bool, believesRecord: Bool) -> Inspection?
    {
        guard values.count == 4, case .integer(let remaining) = values[0], remaining >= -2,
            let boot = values[2].array, boot.count == 4, let time = time(values[3])
        else { return nil }
        let isDurable: Bool = isDurable || believesRecord && boot[3].string == boot[0].string
        // The `kept` field shows that other clients treat this process as durable, even if this client does not.
        let isKnown = [boot[0].string, boot[2].string].contains(runID) || (isDurable && boot[0].string != nil)
        let since: Int64? = boot[1].integer.flatMap { plausibleTimes.contains($0) || $0 == 0 ? $0 : nil }
        return Inspection(
            isHeld: remaining != -2, remaining: remaining >= 0 ? remaining : nil, fence: lastToken(values[1]),
            since: isKnown ? since : nil, now: time / 1000)
    }

    /// A fencing token, which is a positive number below 2^53.
    private static func top(_ value: RedisValue) -> Int64? {
        guard let number = value.integer, number > 0, number < 9_007_199_254_740_992 else { return nil }
        return number
    }
}
