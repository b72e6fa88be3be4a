import CHiredis
import Hiredis
import Reactor
import RedisLocks
import Synchronization

/// A part of the library that is measured by itself.
public struct Part: Sendable {
    /// For people and for files.
    public let name: String
    /// Does it so many times. What is needed once is made outside the count.
    public let make: @Sendable () -> (_ count: Int) -> Void

    /// All there are.
    public static let all: [Part] = [
        plainEncoding, encoding, decoding, quorum, fiveNodes, leases, extending, timers, cancelledTimers, line, handOff,
    ]

    /// Keeps the optimizer from leaving out what nobody looks at.
    @inline(never) static func use<Value>(_ value: Value) {}
}

extension Part {
    private static let names: [LockName] = checked { () throws(LockError) in [try LockName("seat:A12")] }

    private static let terms: LockTerms = checked { () throws(LockError) in
        try RedisLocks.Configuration().terms(names: names, ttl: nil, nodes: 5)
    }

    /// What is written here cannot be refused.
    private static func checked<Value>(_ make: () throws(LockError) -> Value) -> Value {
        do {
            return try make()
        } catch {
            preconditionFailure("\(error)")
        }
    }

    /// What takes a name that is probably free.
    static let plainEncoding = Part(name: "encode plain acquire") {
        var generator = SystemRandomNumberGenerator()
        let request = AcquireRequest(Self.terms, owner: OwnerID(using: &generator))
        var encoder = RESPEncoder()
        return { count in
            for _ in 0..<count {
                encoder.encodeSet(request)
                use(encoder.bytes.count)
            }
        }
    }

    /// The arguments of the script that acquires, put together as one command.
    static let encoding = Part(name: "encode acquire") {
        let script = RedisScript(source: LockScripts.acquire)
        let name = Array("seat:A12".utf8)
        let owner = [UInt8](repeating: UInt8(ascii: "a"), count: 40)
        let runID = String(repeating: "b", count: 40)
        let call = RedisScriptCall(script, keys: 3, arguments: 8) { encoder in
            encoder.append(name)
            encoder.append(LockName.lanesKey)
            encoder.append("redis-locks:boot")
            encoder.append(owner)
            for number: Int64 in [1_767_225_600_000_000, 10_000, 1, 0] { encoder.append(number) }
            encoder.append(runID)
            encoder.append("0")
            encoder.append(512)
        }
        var encoder = RESPEncoder()
        return { count in
            for _ in 0..<count {
                encoder.encode(call, bySource: false)
                use(encoder.bytes.count)
            }
        }
    }

    /// What a grant answers, from its bytes to a value, within the limits that a connection has.
    static let decoding = Part(name: "decode a grant") {
        let bytes = Array("*4\r\n:1\r\n$16\r\n1795551474000001\r\n:10000\r\n:1795551474000001\r\n".utf8)
        // Both last as long as the process.
        let reader = redisReaderCreate()
        redis_locks_install_guard(reader, RedisLimits().makeGuard())
        var room = ReplyRoom(isUsed: true)
        return { count in
            for _ in 0..<count {
                var reply: UnsafeMutableRawPointer?
                let isFed = bytes.withUnsafeBytes {
                    redisReaderFeed(reader, $0.bindMemory(to: CChar.self).baseAddress, bytes.count)
                }
                guard isFed == REDIS_OK, redisReaderGetReply(reader, &reply) == REDIS_OK, let reply else {
                    preconditionFailure("hiredis does not understand what is written here.")
                }
                use(room.value(of: reply.assumingMemoryBound(to: redisReply.self).pointee))
                redis_locks_free_tree(reply)
            }
        }
    }

    /// One attempt on one node, granted at once.
    static let quorum = attempt("quorum of 1", nodes: 1)
    /// One attempt on five nodes, granted by the third answer.
    static let fiveNodes = attempt("quorum of 5", nodes: 5)

    private static func attempt(_ name: String, nodes: Int) -> Part {
        Part(name: name) {
            let (now, terms) = (Instant.now, Self.terms)
            return { count in
                for _ in 0..<count {
                    var machine = AcquireMachine(nodes: nodes, terms: terms, start: now)
                    for node in 0..<nodes {
                        use(machine.acquireAnswered(by: node, with: .reply(.granted(top: 42)), at: now))
                    }
                }
            }
        }
    }

    /// A lease, from its grant over one renewal to its release.
    static let leases = Part(name: "lease, one renewal") {
        let (now, names) = (Instant.now, Self.names)
        return { count in
            for _ in 0..<count {
                let state = LeaseState(names: names, token: 42, deadline: now + .seconds(10))
                use(state.status(at: now))
                use(state.extend(to: now + .seconds(20)))
                state.end(.released)
            }
        }
    }

    /// An extension on five nodes.
    static let extending = Part(name: "extension on 5 nodes") {
        let (now, terms) = (Instant.now, Self.terms)
        return { count in
            for _ in 0..<count {
                var machine = ExtendMachine(
                    nodes: 5, terms: terms, start: now, oldDeadline: now + .seconds(5), latestDeadline: nil)
                for node in 0..<5 { use(machine.answered(by: node, with: .reply(.extended), at: now)) }
            }
        }
    }

    /// Timers that go off, among ten thousand that wait.
    static let timers = Part(name: "timer, fired") {
        let now = Instant.now
        var heap = TimerHeap()
        for number in 0..<10_000 { use(heap.schedule(at: now + .seconds(60 + number)) {}) }
        return { count in
            for _ in 0..<count {
                use(heap.schedule(at: now) {})
                heap.popDue(at: now)?.run()
            }
        }
    }

    /// Timers that are cancelled, which is how nearly all of them end.
    static let cancelledTimers = Part(name: "timer, cancelled") {
        let now = Instant.now
        var heap = TimerHeap()
        return { count in
            for number in 0..<count {
                let timer = heap.schedule(at: now + .milliseconds(number % 1000)) {}
                heap.cancel(timer)
            }
        }
    }

    /// A lease goes from one task to the next, with a hundred behind them: all but waking it.
    static let handOff = Part(name: "hand-off") {
        let (now, terms) = (Instant.now, Self.terms)
        let end = now + .seconds(3600)
        // One for all: a task that waits has no closure of its own, either.
        let caller = Waiter.Caller.closure { use($0) }
        let waiter = { (id: WaitLine.ID) in
            Waiter(id: id, terms, started: now, wait: .seconds(7200), hasBody: false, caller: caller)
        }
        let relay = Relay(terms, waiters: [], isOpenEnded: true, end: end, patience: .seconds(1))
        let state = LeaseState(names: terms.names, token: 1, deadline: now + .seconds(7200))
        use(relay.run(from: 0, state, most: .max, until: end))
        for id: WaitLine.ID in 1...100 { use(relay.join(waiter(id))) }
        let holder = Atomic<WaitLine.ID>(0)
        return { count in
            for _ in 0..<count {
                let id = holder.wrappingAdd(1, ordering: .relaxed).oldValue
                use(relay.join(waiter(id + 101)))
                use(relay.pass(from: id, at: now))
            }
        }
    }

    /// A name goes from one task to the next, with a hundred behind them.
    static let line = Part(name: "line of waiters, next") {
        var line = WaitLine()
        let names = Self.names
        var last: WaitLine.ID = 0
        for _ in 0..<100 {
            last += 1
            use(line.join(last, names: names))
        }
        return { count in
            for _ in 0..<count {
                last += 1
                use(line.join(last, names: names))
                use(line.leave(last - 100))
            }
        }
    }
}
