import Reactor
import TestSupport
import Testing

@testable import Hiredis

@Suite("Timeouts", .timeLimit(.minutes(5)))
struct TimeoutTests {
    @Test("The late reply to a timed-out command is dropped, and the next command gets its own reply")
    func lateReplyInRealTime() async throws {
        let release = Gate()
        try await FakePeer.with { peer in
            try peer.shakeHands()
            var commands: [[String]] = []
            while commands.count < 2 { commands.append(try peer.readCommand()) }
            release.waitBlocking()
            for command in commands { try peer.send("+\(command[1])\r\n") }
            try peer.hang()
        } _: { peer in
            try await withClient(peer.url) { client in
                await client.keepConnected()
                await client.waitForHealth(\.isReady)
                // The connection would be replaced if the command stayed unanswered for four times this timeout.
                let error = await client.failure(of: "ECHO", "first", timeout: .seconds(2))
                #expect(error?.code == .timedOut)
                #expect(error?.mayHaveBeenExecuted == true)
                async let second = client.command("ECHO", "second")
                try await client.waitForPending(2)
                release.open()
                let outcome = try await second.string
                #expect(outcome == "second")
            }
            #expect(peer.acceptedCount == 1)
        }
    }

    @Test("Commands time out in the order of their deadlines, not in the order of submission")
    func ownDeadlinesInRealTime() async throws {
        try await FakePeer.with {
            try $0.shakeHands()
            try $0.hang()
        } _: { peer in
            try await withClient(peer.url) { client in
                let order = Record<Int>()
                await client.withConnection { connection in
                    let start = Instant.now
                    for milliseconds in [60, 20, 40, 10, 50, 30] {
                        let deadline = start + .seconds(1) + .milliseconds(milliseconds)
                        connection.submit(RedisCommand("GET", "x"), deadline: deadline) { _ in
                            order.append(milliseconds)
                        }
                    }
                }
                #expect(await order.wait { $0.count == 6 } == [10, 20, 30, 40, 50, 60])
            }
        }
    }

    @Test(
        "A connection that leaves a timed-out command unanswered is replaced, and its other commands fail with `connectionLost`",
        arguments: [.milliseconds(50), .seconds(100)] as [Duration])
    func stallInRealTime(bound: Duration) async throws {
        try await FakePeer.with { peer in
            try peer.shakeHands()
            if peer.index == 1 { try peer.hang() }
            while true {
                _ = try peer.readCommand()
                try peer.send("+fine\r\n")
            }
        } _: { peer in
            try await withClient(peer.url, testConfiguration { $0.stallBound = bound }) { client in
                await client.keepConnected()
                await client.waitForHealth(\.isReady)
                let errors = Record<RedisError?>()
                await client.withConnection { connection in
                    for wait in [Duration.milliseconds(10), .seconds(100)] {
                        connection.submit(RedisCommand("GET", "x"), deadline: .now + wait) { errors.append($0.error) }
                    }
                }
                let both = await errors.wait { $0.count == 2 }
                #expect(both.map { $0?.code } == [.timedOut, .connectionLost])
                #expect(both.allSatisfy { $0?.mayHaveBeenExecuted == true })
                let next = try await client.command("GET", "x")
                #expect(next == .status("fine"))
                #expect(peer.acceptedCount == 2)
            }
        }
    }

    @Test("An abandoned connection is reset, so its undelivered data never reaches the server")
    func forgottenCommandsInRealTime() async throws {
        let isReplaced = Gate()
        let ending = Record<String>()
        try await FakePeer.with { peer in
            try peer.shakeHands()
            guard peer.index == 1 else {
                isReplaced.open()
                return try peer.hang()
            }
            // Simulates a network outage: the first connection is not read until there is a second.
            isReplaced.waitBlocking()
            do {
                try peer.hang()
            } catch {
                ending.append("\(error)")
            }
        } _: { peer in
            try await withClient(peer.url, testConfiguration { $0.stallBound = .milliseconds(50) }) { client in
                await client.keepConnected()
                await client.waitForHealth(\.isReady)
                // More than the send and receive buffers hold together.
                let value = String(repeating: "x", count: 32 << 20)
                let error = await client.failure(of: "SET", "x", value, timeout: .milliseconds(10))
                #expect(error?.mayHaveBeenExecuted == true)
                let words = await ending.wait { !$0.isEmpty }
                #expect(words.first?.contains("errno \(ECONNRESET)") == true, "\(words)")
            }
        }
    }

    @Test("A timed-out command does not count as a stall while an earlier command is still within its deadline")
    func noStallInRealTime() async throws {
        let release = Gate()
        try await FakePeer.with { peer in
            try peer.shakeHands()
            _ = try peer.readCommand()
            _ = try peer.readCommand()
            release.waitBlocking()
            try peer.send("+slow\r\n+dropped\r\n")
            try peer.hang()
        } _: { peer in
            try await withClient(peer.url, testConfiguration { $0.stallBound = .milliseconds(10) }) { client in
                await client.keepConnected()
                await client.waitForHealth(\.isReady)
                async let slow = client.command("EVAL", "slow")
                try await client.waitForPending(1)
                let error = await client.failure(of: "GET", "x", timeout: .milliseconds(10))
                #expect(error?.code == .timedOut)
                try await Task.sleep(for: .milliseconds(50))  // sleep: the test must outlast the stall bound
                release.open()
                let outcome = try await slow
                #expect(outcome == .status("slow"))
            }
            #expect(peer.acceptedCount == 1)
        }
    }

    @Test("A command times out while the server is paused, and the next command gets its own reply after the pause")
    func pausedServerInRealTime() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                #expect(try await client.command("SET", "x", "1") == .status("OK"))
                try server.pause()
                // After four times this timeout, the connection would be replaced and this command lost.
                let error = await client.failure(of: "INCR", "x", timeout: .seconds(2))
                try server.resume()
                #expect(error?.outcome == .ambiguous)
                let after = try await client.command("INCR", "x")
                #expect(after == .integer(3), "the timed-out INCR must have been executed too")
            }
        }
    }

    @Test("Replies that arrived before the deadline succeed, even if the process reads them after it")
    func unreadAnswersInRealTime() async throws {
        let count = 1_000
        let areSent = Gate()
        try await FakePeer.with { peer in
            try peer.shakeHands()
            for _ in 0..<count { _ = try peer.readCommand() }
            // Three times as much as the reactor reads in one turn.
            try peer.send(String(repeating: "+\(String(repeating: "x", count: 47))\r\n", count: count))
            areSent.open()
            try peer.hang()
        } _: { peer in
            try await withClient(peer.url) { client in
                await client.keepConnected()
                await client.waitForHealth(\.isReady)
                let errors = Record<RedisError?>()
                await client.withConnection { connection in
                    let deadline = Instant.now + .seconds(3)
                    for _ in 0..<count {
                        connection.submit(RedisCommand("GET", "x"), deadline: deadline) { errors.append($0.error) }
                    }
                    // After the commands were written.
                    connection.reactor.atEndOfIteration {
                        areSent.waitBlocking()
                        while Instant.now < deadline { usleep(10_000) }  // sleep: simulates a paused process
                    }
                }
                let all = await errors.wait { $0.count == count }
                #expect(all.compactMap(\.self).count == 0)
            }
        }
    }
}
