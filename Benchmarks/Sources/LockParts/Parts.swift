import CHiredis
import Hiredis
import Reactor
import RedisLocks

/// A part of the library that is measured in isolation.
public struct Part: Sendable {
    /// The name in reports and in the thresholds file.
    public let name: String
    /// Does the setup, which is not measured, and returns a function that runs the part `count` times.
    public let make: @Sendable () -> (_ count: Int) -> Void

    /// All parts.
    public static let all: [Part] = [decoding, quorum, fiveNodes, leases, timers, cancelledTimers]

    /// Keeps the optimizer from removing a value that is otherwise unused.
    @inline(never) static func use<Value>(_ value: Value) {}
}

extension Part {
    private static let names: [LockName] = checked { () throws(LockError) in [try LockName("seat:A12")] }

    private static let terms: LockTerms = checked { () throws(LockError) in
        try RedisLocks.Configuration().terms(names: names, ttl: nil, nodes: 5)
    }

    /// The constants in this file are valid, so `make` cannot throw.
    private static func checked<Value>(_ make: () throws(LockError) -> Value) -> Value {
        do {
            return try make()
        } catch {
            preconditionFailure("\(error)")
        }
    }

    /// Decodes the reply to a grant from bytes to a value, with a connection's limits in force.
    static let decoding = Part(name: "decode a grant") {
        let bytes = Array("*4\r\n:1\r\n$16\r\n1795551474000001\r\n:10000\r\n:1795551474000001\r\n".utf8)
        // Both last as long as the process.
        let reader = redisReaderCreate()
        redis_locks_install_guard(reader, RedisLimits().makeGuard())
        return { count in
            for _ in 0..<count {
                var reply: UnsafeMutableRawPointer?
                let isFed = bytes.withUnsafeBytes {
                    redisReaderFeed(reader, $0.bindMemory(to: CChar.self).baseAddress, bytes.count)
                }
                guard isFed == REDIS_OK, redisReaderGetReply(reader, &reply) == REDIS_OK, let reply else {
                    preconditionFailure("hiredis does not understand what is written here.")
                }
                use(RedisValue(reply.assumingMemoryBound(to: redisReply.self).pointee))
                freeReplyObject(reply)
            }
        }
    }

    /// One attempt on one node, granted at once.
    static let quorum = attempt("quorum of 1", nodes: 1)
    /// One attempt on five nodes, granted by the third answer.
    static let fiveNodes = attempt("quorum of 5", nodes: 5)

    private static func attempt(_ name: String, nodes: Int) -> Part {
        Part(name: name) {
            let (now, times) = (Instant.now, Self.terms.times)
            return { count in
                for _ in 0..<count {
                    var round = AcquireRound(Quorum(of: nodes), times: times, start: now)
                    for node in 0..<nodes {
                        use(round.answered(by: node, with: .reply(.granted(top: 42)), at: now))
                    }
                }
            }
        }
    }

    /// A lease that is granted, renewed once and released.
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

    /// Timers that fire while ten thousand others are pending.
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
}
