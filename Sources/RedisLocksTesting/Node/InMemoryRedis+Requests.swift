import Hiredis
import RedisLocks

/// Executes the lock engine's requests synchronously, and decodes their replies.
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
            switch (arguments.kind, arguments.claim) {
            case (.exclusive, _) where arguments.handle != nil: decode(try resume(arguments, at: now), Self.acquired)
            case (.exclusive, nil): decode(acquire(arguments, runID: runID, at: now), Self.acquired)
            case (.exclusive, let claim?): try WaitingScript(arguments, claim, at: now).run(on: &self)
            case (.ticket(let ticket), _): try take(ticket, arguments, at: now)
            }
        case .extend(let names, let owner, let ttl, .ticket(let ticket)):
            .reply(try QueueScript(names[0], owner, ticket, on: self, at: now).renew(ttl: ttl, on: &self))
        case .release(let names, let owner, .ticket(let ticket)):
            .reply(try QueueScript(names[0], owner, ticket, on: self, at: now).release(on: &self))
        case .reclaim(let request):
            .reply(try reclaim(request, at: now) ? .extended : .notOurs)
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
            decode(acquire(arguments, lanesOf: names, runID: runID, at: now), Self.acquired)
        case .extend(let names, let owner, let ttl, .exclusive):
            decode(extend(names: names, owner: owner, ttl: ttl, at: now), Self.extended)
        case .raise(_, let top):
            decode(raiseSequence(to: top, at: now)) { _ in .raised }
        case .release(let names, let owner, .exclusive):
            decode(release(names: names, owner: owner, at: now)) { $0.first?.integer.map(NodeReply.released) }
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

    private mutating func take(_ ticket: LockTicket, _ request: AcquireRequest, at now: WallTime) throws(ScriptError)
        -> NodeResponse
    {
        let rest = (request.term?.pauseEnd ?? 0) - now.milliseconds
        if let pause = try rest > 0 ? rest : quarantine(request, runID: runID, at: now) {
            if ticket.mayWait, request.top == 0 {
                try QueueScript(request.names[0], request.owner, ticket, on: self, at: now).keep(request, on: &self)
            }
            return .reply(.quarantined(remaining: pause))
        }
        var nameless = request
        nameless.names = []
        return try QueueScript(request.names[0], request.owner, ticket, on: self, at: now).take(request, on: &self) {
            $0.execute(.propose(nameless, for: request.names), at: now)
        }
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
        let bootKey: [UInt8] = Array(keyspace.bootKey.utf8)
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

    private func decode(_ reply: Reply, _ convert: ([Reply]) -> NodeReply?) -> NodeResponse {
        let elements: [Reply]
        switch reply {
        case .error(let line): return .failure(NodeFailure(RedisServerError(line)))
        case .array(let array): elements = array
        case .integer, .text: elements = [reply]
        }
        // The conversion fails only if another program has set the token sequence beyond 2^53.
        guard let converted = convert(elements) else {
            return .failure(NodeFailure(.ambiguous, .refused("sent an unexpected reply")))
        }
        return .reply(converted)
    }

    private static func acquired(_ reply: [Reply]) -> NodeReply? {
        guard reply.count == 4, let milliseconds = reply[2].integer else { return nil }
        switch reply[0].integer {
        case 1: return reply[1].token.map(NodeReply.granted)
        case 2: return reply[1].token.map(NodeReply.passed)
        case 0 where reply[1] == .text("queue"): return .heldByTickets(remaining: milliseconds < 0 ? nil : milliseconds)
        case 0: return .held(remaining: milliseconds < 0 ? nil : milliseconds, by: reply[1].holderName)
        case -1: return .quarantined(remaining: milliseconds)
        default: return nil
        }
    }

    private static func extended(_ reply: [Reply]) -> NodeReply? {
        switch reply.first?.integer {
        case 1: .extended
        case 0: .notOurs
        default: nil
        }
    }
}

extension InMemoryRedis.Reply {
    fileprivate var integer: Int64? {
        if case .integer(let value) = self { value } else { nil }
    }

    fileprivate var holderName: String? {
        if case .text(let suffix) = self { HolderName.read(from: suffix) } else { nil }
    }

    fileprivate var token: Int64? {
        guard case .text(let digits) = self, let number = Int64(String(decoding: digits, as: UTF8.self)) else {
            return nil
        }
        return number > 0 && number < 9_007_199_254_740_992 ? number : nil
    }
}
