import TestSupport
import Testing

@testable import RedisLocks

/// Covers the manual's error table for acquires. The error texts come from the servers' source code.
@Suite("How an acquire handles errors", .timeLimit(.minutes(5)))
struct ErrorTableTests {
    @Test(
        "After an error that means \"not applied\", the next attempt uses a new owner value, and no cleanup is sent",
        arguments: [
            "MOVED 3999 127.0.0.1:6381", "ASK 3999 127.0.0.1:6381",
            "TRYAGAIN Multiple keys request during rehashing of slot",
            "CLUSTERDOWN The cluster is down", "READONLY You can't write against a read only replica.",
            "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
            "REDIRECT 127.0.0.1:6380", "LOADING Redis is loading the dataset in memory",
            "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
            "NOREPLICAS Not enough good replicas to write.",
            "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk.",
            "OOM command not allowed when used memory > 'maxmemory'.", "ERR max number of clients reached",
            // Servers before 7.0 use this form for an error inside a script.
            "ERR Error running script (call to f_0a1b): @user_script:55: @user_script: 55: -READONLY You can't write",
        ])
    func notApplied(line: String) async throws {
        let node = try await withFakeNode { request, earlier in
            request.script == .acquire && earlier < 2 ? .error(line) : .healthy(request.script)
        } body: { _, locks in
            try await locks.acquire("x").release()
        }
        let acquires = node.requests(.acquire)
        #expect(acquires.count == 3)
        #expect(Set(acquires.map(\.owner)).count == 3)
        #expect(node.requests(.release).map(\.owner) == acquires.suffix(1).map(\.owner))
        let drops = ["READONLY", "MASTERDOWN", "REDIRECT"].contains(where: line.contains)
        #expect(acquires.map(\.connection) == (drops ? [1, 2, 3] : [1, 1, 1]))
    }

    @Test("A script that the server does not know is sent as text, with the same owner value, on the same connection")
    func noScript() async throws {
        let node = try await withFakeNode { request, _ in
            request.isBySource ? .healthy(request.script) : .error("NOSCRIPT No matching script. Please use EVAL.")
        } body: { _, locks in
            try await locks.acquire("x").release()
        }
        #expect(node.requestsBesidesRenewals.map(\.script) == [.acquire, .acquire, .release])
        #expect(node.requestsBesidesRenewals.map(\.isBySource) == [false, true, true])
        #expect(Set(node.requests.map(\.owner)).count == 1)
        #expect(node.connectionCount == 1)
    }

    @Test(
        "A configuration error fails an acquire at once, whatever its wait, after one request and without cleanup",
        arguments: [
            "NOPERM this user has no permissions to run the 'evalsha' command",
            "ERR The user executing the script can't run this command or subcommand script: 12, on @user_script:3.",
            "WRONGTYPE Operation against a key holding the wrong kind of value", "EXHAUSTED fencing tokens",
            "DENIED Redis is running in protected mode", "CROSSSLOT Keys in request",
        ])
    func settings(line: String) async throws {
        let node = try await withFakeNode { request, _ in
            .error(line)
        } body: { _, locks in
            let error = try await #require(throws: LockError.self) {
                _ = try await locks.acquire("x", wait: .upTo(.seconds(3600)))
            }
            #expect(error.code == .misconfigured)
            let word = line.prefix { $0 != " " }
            #expect("\(error)".contains(word), "the error must quote the server")
        }
        #expect(node.requests.map(\.script) == [.acquire])
    }

    @Test(
        "A connection whose login has expired is replaced, and even a call without a wait succeeds",
        arguments: ["NOAUTH Authentication required.", "WRONGPASS expired", "ERR WRONGPASS expired"])
    func expiredLogin(line: String) async throws {
        let node = try await withFakeNode { request, _ in
            request.connection == 1 ? .error(line) : .healthy(request.script)
        } body: { _, locks in
            try await locks.acquire("x", wait: .zero).release()
        }
        #expect(node.requests(.acquire).map(\.connection) == [1, 2])
    }

    @Test(
        "After an ambiguous reply, the acquire is repeated with the same owner value until it is granted",
        arguments: Ambiguity.all)
    func ambiguous(_ ambiguity: Ambiguity) async throws {
        let node = try await withFakeNode(ambiguity.configuration) { request, earlier in
            guard request.script == .acquire else { return .healthy(request.script) }
            return earlier < 2 ? ambiguity.answer : .granted(77)
        } body: { _, locks in
            let lease = try await locks.acquire("x", wait: .upTo(.seconds(60)))
            #expect(lease.fencingToken == 77)
            #expect(lease.isValid)
            try await lease.release()
        }
        #expect(node.requests(.acquire).count >= 3)
        #expect(Set(node.requests.map(\.owner)).count == 1, "all requests, including the release, have one owner")
    }

    @Test(
        "An acquire whose replies stay ambiguous is repeated once, even without a wait, and then followed by a RELEASE",
        arguments: Ambiguity.all)
    func ambiguousToTheEnd(_ ambiguity: Ambiguity) async throws {
        let node = try await withFakeNode(ambiguity.configuration) { request, _ in
            request.script == .acquire ? ambiguity.answer : .released(1)
        } body: { node, locks in
            let error = try await #require(throws: LockError.self) {
                _ = try await locks.acquire("x", wait: .upTo(.zero))
            }
            #expect(error.code == .quorumUnreachable)
            #expect(await node.next { $0.script == .release } != nil)
        }
        #expect(node.requests(.acquire).count == 2)
        #expect(Set(node.requests.map(\.owner)).count == 1)
        #expect(node.requests.last?.script == .release)
    }

    @Test(
        "If an ambiguous reply is followed by \"held\", the client releases whatever the first request may have acquired"
    )
    func ambiguousThenHeld() async throws {
        let node = try await withFakeNode { request, earlier in
            guard request.script == .acquire else { return .released(1) }
            return earlier == 0 ? .error("FANCY new error") : .bytes("*4\r\n$4\r\nheld\r\n:5000\r\n$0\r\n\r\n:0\r\n")
        } body: { node, locks in
            let lease = try await locks.acquireIfAvailable("x")
            #expect(lease == nil)
            #expect(await node.next { $0.script == .release } != nil)
        }
        #expect(node.requests.map(\.script) == [.acquire, .acquire, .release])
        #expect(Set(node.requests.map(\.owner)).count == 1)
    }

    @Test("Acquire and release are one request and one reply each, on one connection")
    func roundTrips() async throws {
        let node = try await withFakeNode { request, earlier in
            request.script == .acquire ? .granted(Int64(earlier + 1)) : .healthy(request.script)
        } body: { node, locks in
            try await locks.connect()
            let before = node.verbs.count
            for round in 1...10 {
                let lease = try await locks.acquire("x")
                #expect(node.verbs.count - before == 2 * round - 1)
                #expect(lease.fencingToken == Int64(round))
                try await lease.release()
                #expect(node.verbs.count - before == 2 * round)
            }
            #expect(node.verbs.dropFirst(before).allSatisfy { $0 == "EVALSHA" })
        }
        #expect(node.connectionCount == 1)
    }
}

/// A way in which a reply becomes ambiguous, with a configuration that keeps the test short.
struct Ambiguity: Sendable, CustomTestStringConvertible {
    let testDescription: String
    let answer: FakeLockNode.Answer
    var configuration = RedisLocks.Configuration.patient

    static let all: [Ambiguity] = [
        Ambiguity(testDescription: "UNBLOCKED", answer: .error("UNBLOCKED force unblock from blocking operation")),
        Ambiguity(testDescription: "an unknown word", answer: .error("FANCY new error")),
        Ambiguity(testDescription: "an unknown ERR", answer: .error("ERR something new")),
        Ambiguity(testDescription: "the end amid a reply", answer: .endOfFile),
        Ambiguity(testDescription: "a reset", answer: .reset),
        Ambiguity(
            testDescription: "a timeout after the write", answer: .late(FakeLockNode.Answer.acquired(77)),
            configuration: .reconnectingAtTimeout),
        Ambiguity(testDescription: "no protocol", answer: .bytes("HTTP/1.1 400 Bad Request\r\n\r\n")),
        Ambiguity(testDescription: "an oversized reply", answer: .bytes("*500000000\r\n")),
        Ambiguity(
            testDescription: "a timeout that gives the connection up", answer: .bytes("$2000000000\r\n"),
            configuration: .reconnectingAtTimeout),
        Ambiguity(testDescription: "a reply that nobody understands", answer: .bytes("+OK\r\n")),
    ]
}

extension RedisLocks.Configuration {
    /// The timeout exceeds the time for which a connection may leave a request unanswered, so the request times out at
    /// the instant when the connection is closed.
    static var reconnectingAtTimeout: RedisLocks.Configuration {
        patient.timingOut(after: .seconds(4)).with { $0.fixedTimers.stallBound = .seconds(2) }
    }
}

/// Runs `body` with a scripted node and a client. Returns the node after it has received all the client's requests.
func withFakeNode(
    _ configuration: RedisLocks.Configuration = .patient,
    _ options: FakeLockNode.Options = .init(),
    _ behaviour: @escaping FakeLockNode.Behaviour,
    body: (FakeLockNode, RedisLocks) async throws -> Void
) async throws -> FakeLockNode {
    let node = try FakeLockNode(options, behaviour)
    do {
        try await RedisLocks.with(.node(node.url), configuration: configuration) { try await body(node, $0) }
    } catch {
        await node.stop()
        throw error
    }
    await node.stop()
    return node
}
