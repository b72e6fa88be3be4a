import Hiredis
import RedisLocks

/// Executes the lock engine's requests synchronously.
extension InMemoryRedis {
    /// Executes one request, and returns the response that a production node would decode from a real server's reply.
    ///
    /// - Parameter isDurable: whether the client treats the server as durable. ACQUIRE has its own argument for this.
    package mutating func execute(
        _ request: NodeRequest, isDurable: Bool = false, at now: WallTime
    ) -> NodeResponse {
        do {
            return try run(request, isDurable: isDurable, at: now)
        } catch {
            return .failure(NodeFailure(RedisServerError(error.line)))
        }
    }

    private mutating func run(_ request: NodeRequest, isDurable: Bool, at now: WallTime) throws(ScriptError)
        -> NodeResponse
    {
        switch request {
        case .acquire(let arguments):
            .reply(try grant(arguments, at: now))
        case .extend(let names, let owner, let ttl, .ticket(let ticket)):
            .reply(try ticketRenew(names[0], owner: owner, attempt: ticket.attempt, ttl: ttl, at: now))
        case .release(let names, let owner, .ticket(let ticket)) where ticket.yields:
            .reply(try ticketYield(names[0], owner: owner, attempt: ticket.attempt, at: now))
        case .release(let names, let owner, .ticket(let ticket)):
            .reply(try ticketLeave(names[0], owner: owner, attempt: ticket.attempt, at: now))
        case .reclaim(let request):
            switch request.kind {
            case .exclusive: .reply(try reclaim(request, at: now))
            case .ticket(let ticket): .reply(try ticketReclaim(ticket, request, at: now))
            }
        case .readQueue(let name, _):
            .reply(
                .queue(
                    (queue(of: name, at: now) ?? TicketQueue()).status(holder: try? get(name.bytes, at: now), at: now)))
        case .occurrence(let occurrence):
            .reply(.occurrence(try record(occurrence, at: now)))
        case .readHolder(let name, _):
            .reply(.holding(holding(of: name, at: now)))
        case .readOwner(let name):
            .reply(
                try get(name.bytes, at: now).map {
                    .owner(OwnerID(bytes: $0), remaining: remaining(name.bytes, at: now))
                } ?? .free)
        case .lastRun(let name, let occurrence):
            .reply(.lastRun(try lastRun(of: name, forgetting: occurrence, at: now)))
        case .lastAttempt(let name, let attempt, let retention):
            .reply(.lastAttempt(try lastAttempt(of: name, writing: attempt, keeping: retention, at: now)))
        case .firstStart(let name, let time, let retention):
            .reply(.firstStart(try firstStart(of: name, atLatest: time, keeping: retention, at: now)))
        case .account(let name, let account, let retention):
            .reply(.account(try self.account(of: name, writing: account, keeping: retention, at: now)))
        case .scan(let prefix):
            .reply(.scanned(scan(for: prefix, at: now)))
        case .propose(let arguments, let names):
            .reply(try acquire(arguments, lanesOf: names, at: now))
        case .extend(let names, let owner, let ttl, .exclusive):
            .reply(try extend(names, owner: owner, ttl: ttl, at: now))
        case .raise(_, let top):
            .reply(try raise(to: top, at: now))
        case .release(let names, let owner, .exclusive):
            .reply(try release(names, owner: owner, at: now))
        case .inspect(let name, let tokens):
            .reply(inspect(name, isLone: tokens == .sequence, isDurable: isDurable, at: now))
        case .look(let name):
            .reply(look(at: name, at: now))
        case .breakLock(let name) where remaining(name.bytes, at: now) == -1:
            .reply(.persistent)
        case .breakLock(let name):
            .reply(.released(delete(name.bytes, at: now) ? 1 : 0))
        case .findTokens:
            .reply(tokensKey(at: now).map(NodeReply.holdsTokens) ?? .pong)
        case .initialize(let isForced):
            .reply(initialize(isForced: isForced, at: now))
        case .align(let names, let owner, let top):
            .reply(align(names, owner: owner, top: top, at: now))
        case .ping, .checkReplicas:
            .reply(.pong)
        case .checkDurability:
            .reply(.durability(isDurable))
        }
    }

    private mutating func grant(_ request: AcquireRequest, at now: WallTime) throws(ScriptError) -> NodeReply {
        if let ticket = request.kind.ticket { return try ticketTake(ticket, request, at: now) }
        if let handle = request.handle { return try resume(request, handle, at: now) }
        if let claim = request.claim { return try acquireWaiting(request, claim, at: now) }
        return try acquire(request, lanesOf: request.names, at: now)
    }

    private mutating func raise(to top: Int64, at now: WallTime) throws(ScriptError) -> NodeReply {
        if raiseSequence(to: top, at: now) { return .raised }
        throw ScriptError("ERR The ID specified in XADD is equal or smaller than the target stream top item")
    }

    /// ALIGN, with one sequence for all names.
    private mutating func align(_ names: [LockName], owner: OwnerID, top: Int64, at now: WallTime) -> NodeReply {
        guard names.allSatisfy({ entry($0.bytes, at: now)?.value == .string(owner.bytes) }) else { return .notOurs }
        _ = raiseSequence(to: top, at: now)
        return .extended
    }

    private func tokensKey(at now: WallTime) -> String? {
        keys(at: now).keys.map { String(decoding: $0, as: UTF8.self) }
            .filter { $0.hasSuffix(":fence") && $0 != keyspace.bootKey }.min()
    }

    private mutating func initialize(isForced: Bool, at now: WallTime) -> NodeReply {
        if let key = tokensKey(at: now), !isForced { return .holdsTokens(key) }
        let fields: [[UInt8]: [UInt8]] = [Boot.process: runID, Boot.since: Array("0".utf8)]
        set(bootKey, to: Entry(.hash(fields.merging((try? hash(bootKey, at: now)) ?? [:]) { new, _ in new })))
        return .initialized
    }

    func lastToken(of name: LockName, isLone: Bool, at now: WallTime) -> Int64? {
        switch entry(isLone ? sequenceKey : lanesKey, at: now)?.value {
        case .stream(let last): last.token
        case .lanes(let lanes): lanes.isOf(runID) ? lanes[name.lane] : nil
        case .string, .hash, .queue, .waiters, nil: nil
        }
    }

    private func inspect(_ name: LockName, isLone: Bool, isDurable: Bool, at now: WallTime) -> NodeReply {
        let remaining = remaining(name.bytes, at: now)
        let fence = lastToken(of: name, isLone: isLone, at: now)
        let boot = (try? hash(Array(keyspace.bootKey.utf8), at: now)) ?? [:]
        let isKnown =
            [boot[Boot.process], boot[Boot.kept]].contains(runID) || (isDurable && boot[Boot.process] != nil)
        let since = isKnown ? boot[Boot.since].flatMap(Lua.number) : nil
        return .inspected(
            Inspection(
                isHeld: remaining != -2, remaining: remaining >= 0 ? remaining : nil, fence: fence,
                since: since.map { Int64($0) }, now: now.milliseconds))
    }

    private func look(at name: LockName, at now: WallTime) -> NodeReply {
        let remaining = remaining(name.bytes, at: now)
        guard remaining != -2 else { return .free }
        return .held(remaining: remaining >= 0 ? remaining : nil)
    }
}
