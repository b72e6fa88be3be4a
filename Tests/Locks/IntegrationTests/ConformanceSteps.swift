import RedisLocks
import RedisLocksTesting
import TestSupport

/// One action on a node, by a client, an operator or a fault.
enum ConformanceStep: Sendable {
    case acquire(AcquireRequest, runID: String)
    case extend(names: [LockName], owner: OwnerID, ttl: Int64)
    case release(names: [LockName], owner: OwnerID)
    /// Simulates expiry, eviction or deletion by an operator.
    case delete(key: String)
    /// `SET key value [PX ms]`: another library's lock, or a foreign value in the tokens' key.
    case set(key: String, value: String, expiry: Int64?)
    /// `HSET key field value`: the boot record, or a key of the wrong type.
    case setField(key: String, field: String, value: String)
    /// `XADD key MAXLEN 0 id`: a sequence that is ahead of the clock.
    case advance(key: String, id: StreamID)
    /// `ZADD key XX token lane`: a lane that is ahead of the clock.
    case raise(LockName, to: Int64, runID: String)
    case flush
}

extension ConformanceStep: CustomStringConvertible {
    var description: String {
        func list(_ names: [LockName]) -> String { names.map { String($0.string.prefix(16)) }.joined(separator: "+") }
        func short(_ owner: OwnerID) -> String { String(decoding: owner.bytes.prefix(4), as: UTF8.self) }
        return switch self {
        case .acquire(let request, let runID):
            "acquire \(list(request.names)) by \(short(request.owner)), block \(request.block) to \(request.top), guard "
                + "\(request.restartRule), process \(runID.prefix(1)), durable \(request.isDurable)"
        case .extend(let names, let owner, _): "extend \(list(names)) by \(short(owner))"
        case .release(let names, let owner): "release \(list(names)) by \(short(owner))"
        case .delete(let key): "delete \(key.prefix(16))"
        case .set(let key, let value, _): "set \(key.prefix(16)) to \(value)"
        case .setField(let key, let field, let value): "set \(key.prefix(16)).\(field) to \(value)"
        case .advance(let key, let id): "advance \(key) to \(id.milliseconds)-\(id.index)"
        case .raise(let name, let token, let runID):
            "raise the lane of \(name.string.prefix(16)) to \(token), process \(runID.prefix(1))"
        case .flush: "flush"
        }
    }
}

/// Generates random steps that conflict often: there are few owners and few names, and any key may be deleted.
struct ConformanceGenerator {
    enum Mode: Sendable, CaseIterable {
        /// A Redlock node, to which the client proposes tokens.
        case lanes
        /// A single node, which takes its tokens from a sequence.
        case sequence
    }

    static let runIDs = ["1", "2"].map { String(repeating: $0, count: 16) + String(repeating: "\($0)a", count: 12) }

    private var generator: SeededGenerator
    private let mode: Mode
    private let names: [LockName]
    private let owners: [OwnerID]
    private var lastAcquire: AcquireRequest?
    /// The latest tokens that the node returned, from which fresh and stale proposals are derived.
    private var tops: [Int64] = [1]

    init(seed: UInt64, mode: Mode) throws(LockError) {
        var generator = SeededGenerator(seed: seed)
        self.mode = mode
        var names: [LockName] = []
        for name in ["a", "name with spaces", "Straße:日本", String(repeating: "n", count: LockName.maximumLength)] {
            names.append(try LockName(name))
        }
        self.names = names
        owners = (0..<3).map { _ in OwnerID(using: &generator) }
        self.generator = generator
    }

    mutating func answered(top: Int64) {
        tops.append(top)
        if tops.count > 6 { tops.removeFirst() }
    }

    mutating func next(now: WallTime) -> ConformanceStep {
        switch Int.random(in: 0..<1000, using: &generator) {
        case ..<420: acquire(now: now)
        case ..<760: afterwards()
        case ..<850: .delete(key: someName().string)
        case ..<900: .delete(key: tokensKey)
        case ..<920: .set(key: someName().string, value: "somebody else", expiry: generator.chance(50) ? ttl() : nil)
        case ..<950 where mode == .sequence: advance(now: now)
        case ..<945: .raise(someName(), to: top(now: now), runID: runID())
        case ..<950: .set(key: tokensKey, value: "abc", expiry: nil)
        case ..<980: boot(now: now)
        case ..<985: .setField(key: tokensKey, field: "wrong", value: "type")
        case ..<990: .setField(key: someName().string, field: "wrong", value: "type")
        case ..<997: .delete(key: Keyspace.unprefixed.bootKey)
        default: .flush
        }
    }

    private mutating func acquire(now: WallTime) -> ConformanceStep {
        var request = AcquireRequest(
            names: someNames(), owner: owner(), ttl: ttl(),
            block: generator.chance(50) ? 1 : Int64.random(in: 2...32, using: &generator),
            top: mode == .sequence ? 0 : top(now: now),
            restartRule: generator.chance(70)
                ? .off : .quarantine([10_000, 60_000, 1_000_000_000_000].randomElement(using: &generator) ?? 1),
            isDurable: generator.chance(50))
        if generator.chance(25), let lastAcquire { request = lastAcquire }
        lastAcquire = request
        return .acquire(request, runID: runID())
    }

    private mutating func runID() -> String {
        Self.runIDs[generator.chance(80) ? 0 : 1]
    }

    /// Returns a renewal or a release, usually by the owner of the last ACQUIRE.
    private mutating func afterwards() -> ConformanceStep {
        var (names, owner) = (someNames(), owner())
        if generator.chance(60), let lastAcquire { (names, owner) = (lastAcquire.names, lastAcquire.owner) }
        return generator.chance(50)
            ? .extend(names: names, owner: owner, ttl: ttl()) : .release(names: names, owner: owner)
    }

    private mutating func boot(now: WallTime) -> ConformanceStep {
        if generator.chance(5) { return .set(key: Keyspace.unprefixed.bootKey, value: "wrong type", expiry: nil) }
        let offset: Int64 = [0, 30_000, 90_000, -100_000_000].randomElement(using: &generator) ?? 0
        let since = generator.chance(15) ? "abc" : generator.chance(15) ? "0" : "\(now.milliseconds - offset)"
        return .setField(key: Keyspace.unprefixed.bootKey, field: "since", value: since)
    }

    /// Advances the sequence by some tokens, to the end of a millisecond, or to the greatest possible token.
    private mutating func advance(now: WallTime) -> ConformanceStep {
        let milliseconds = generator.chance(80) ? now.milliseconds + 100_000_000 : 9_007_199_254_740
        let index: Int64 = [0, 970, 990, 2000].randomElement(using: &generator) ?? 0
        return .advance(key: tokensKey, id: StreamID(milliseconds: milliseconds, index: index))
    }

    private mutating func someName() -> LockName {
        names.randomElement(using: &generator) ?? names[0]
    }

    private mutating func someNames() -> [LockName] {
        let count = generator.chance(60) ? 1 : Int.random(in: 2...names.count, using: &generator)
        return Array(names.shuffled(using: &generator).prefix(count))
    }

    private mutating func owner() -> OwnerID {
        owners.randomElement(using: &generator) ?? owners[0]
    }

    private var tokensKey: String { mode == .sequence ? Keyspace.unprefixed.sequenceKey : Keyspace.unprefixed.lanesKey }

    /// The ttls are far longer than a test, and far apart, so that a slow machine cannot confuse them.
    private mutating func ttl() -> Int64 {
        Int64.random(in: 1...5, using: &generator) * 100_000_000
    }

    /// Proposes a token that is near the clock, near a token that the node returned, or near the greatest possible
    /// token.
    private mutating func top(now: WallTime) -> Int64 {
        if generator.chance(40) { return now.microseconds + 1_000_000 + Int64.random(in: 0...100, using: &generator) }
        if generator.chance(5) { return 9_007_199_254_740_990 + Int64.random(in: -40...1, using: &generator) }
        let near = (tops.randomElement(using: &generator) ?? 1) + Int64.random(in: -2...40, using: &generator)
        return min(max(1, near), 9_007_199_254_740_991)
    }
}
