import RedisLocks
import RedisLocksTesting
import TestSupport

/// One event on a node that keeps tickets.
enum QueueStep {
    case request(NodeRequest)
    case advance(microseconds: Int64)
    case listen(channel: String, Bool)
    case delete(key: String)
    /// Writes a string without expiry: a foreign lock, or a foreign value in the key of the tokens or of a job's
    /// record.
    case overwrite(key: String)
    /// The server has restarted with its data.
    case process(runID: String)
    case flush
    /// The boot record lets the holders reclaim from ``QueueStepGenerator/process`` for this many ms.
    case window(Int64)
}

/// Generates random steps that conflict often: one name, few owners, and ttls that often end in the same millisecond.
struct QueueStepGenerator {
    private static let reader = LockTicket(limit: LockTicket.sharedLimit)
    /// `nil` is a plain lock.
    private static let tickets: [LockTicket?] = [
        nil, reader, reader, LockTicket(), LockTicket(role: .plain), LockTicket(role: .candidate),
        LockTicket(role: .candidate, metadata: "\"Straße\"/日本\\\0"), LockTicket(limit: 3),
        LockTicket(weight: 2, limit: 3),
        LockTicket(weight: 2, limit: 5), LockTicket(weight: 999_999_999, limit: 1_000_000_000),
    ]
    private static let channels = ["one", "two"]
    static let process = "new -"

    var hasReclaims = false
    private var random: SeededGenerator
    private let mode: ConformanceGenerator.Mode
    private let name: LockName
    private var callers: [QueueCaller] = []

    init(seed: UInt64, mode: ConformanceGenerator.Mode, name: LockName) {
        random = SeededGenerator(seed: seed)
        self.mode = mode
        self.name = name
        callers = (0..<6).map { _ in newCaller(pick(Self.tickets)) }
    }

    mutating func next(now: WallTime) -> QueueStep {
        let index = pick(Array(callers.indices))
        if random.chance(4) { callers[index] = newCaller(pick(Self.tickets)) }
        // Sometimes the request belongs to an earlier attempt, or to an attempt whose take was lost.
        let caller = callers[index].with { if random.chance(15) { $0.attempt += pick([-1, 1]) } }
        let tokens = mode == .lanes ? Keyspace.unprefixed.lanesKey : Keyspace.unprefixed.sequenceKey
        let record = Keyspace.occurrenceKey(of: name)
        return switch Int.random(in: (hasReclaims ? -150 : 0)..<1000, using: &random) {
        case ..<(-130): .window(pick([1, 30]))
        case ..<0:
            .request(caller.reclaim(from: random.chance(90) ? Self.process : "old -", isReleased: random.chance(20)))
        case ..<300: .request(nextAttempt(of: index, now: now).take)
        case ..<345: .request(nextAttempt(of: index, now: now).tryOnce)
        case ..<360: .request(dressed(caller.with { $0.attempt -= 1 }, now: now).tryOnce)
        case ..<410: .request(dressed(caller, now: now).take)
        case ..<500: .request(caller.renew)
        case ..<560: .request(caller.giveWay)
        case ..<700: .request(caller.leave)
        case ..<760: .request(caller.read)
        case ..<810: .request(occurrence(claim: caller.request.owner, now: now))
        case ..<910: .advance(microseconds: pick([1, 999, 1000, 1000, 2000, 5000, 10_000]))
        case ..<940: .listen(channel: pick(Self.channels), random.chance(65))
        case ..<987:
            .delete(
                key: pick([name.string, name.string, name.string, tokens, tokens, record, Keyspace.unprefixed.bootKey]))
        case ..<993: .overwrite(key: pick([name.string, tokens, record]))
        case ..<998: .process(runID: pick(ConformanceGenerator.runIDs))
        default: .flush
        }
    }

    /// The ways in which a single call can face more than one batch of work.
    enum Crowd: CaseIterable {
        case admitted, dead, expired, broken
    }

    /// Queues readers behind a writer, and then applies `crowd` to all of them. Later steps run into the unfinished
    /// work.
    mutating func steps(for crowd: Crowd, now: WallTime) -> [QueueStep] {
        var line =
            [newCaller(LockTicket())] + (0..<LockTicket.batch + pick([10, 110])).map { _ in newCaller(Self.reader) }
        for index in line.indices {
            line[index].request.top = mode == .lanes ? now.microseconds + 1 : 0
            line[index].request.kind.ticket?.channel = Self.channels[0]
            line[index].request.ttl = index == line.count - 1 ? 40 : 10
        }
        callers.replaceSubrange(0..<3, with: line.suffix(3))
        let (leave, ask) = (QueueStep.request(line[0].leave), QueueStep.request(callers[2].take))
        let fate: [QueueStep] =
            switch crowd {
            case .admitted, .dead: [leave]
            case .expired: [.advance(microseconds: 11_000), ask]
            case .broken:
                [
                    leave, ask, ask, .request(line[0].read), .delete(key: name.string),
                    pick([ask, .request(callers[2].renew)]),
                ]
            }
        return [.listen(channel: Self.channels[0], crowd != .dead)] + line.map { .request($0.take) } + fate
    }

    private mutating func newCaller(_ ticket: LockTicket?) -> QueueCaller {
        var request = AcquireRequest(names: [name], owner: OwnerID(using: &random), ttl: pick([5, 10, 20]))
        request.kind.ticket = ticket
        return QueueCaller(request)
    }

    private mutating func nextAttempt(of index: Int, now: WallTime) -> QueueCaller {
        callers[index].request.kind.ticket?.attempt += 1
        return dressed(callers[index], now: now)
    }

    /// Randomizes the fields that may differ from one take to the next.
    private mutating func dressed(_ caller: QueueCaller, now: WallTime) -> QueueCaller {
        var caller = caller.with {
            $0.channel = pick(Self.channels + [""])
            if random.chance(25) { $0.number = pick([1, now.microseconds - 2000, now.microseconds + 2]) }
        }
        caller.request.top = mode == .lanes ? now.microseconds + Int64.random(in: -5...50, using: &random) : 0
        caller.request.restartRule = random.chance(25) ? .quarantine(5) : .off
        caller.request.isDurable = random.chance(50)
        return caller
    }

    private mutating func occurrence(claim: OwnerID, now: WallTime) -> NodeRequest {
        let instant = now.milliseconds + pick([-10, 0, 10, 10, 11])
        let period: Int64 = pick([10, 10, 366 * 86_400_000] as [Int64])
        return .occurrence(
            Occurrence(name: name, instant: instant, period: period, runID: random.chance(70) ? claim : nil))
    }

    private mutating func pick<Choice>(_ choices: [Choice]) -> Choice {
        choices[Int.random(in: choices.indices, using: &random)]
    }
}
