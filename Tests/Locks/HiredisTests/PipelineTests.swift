import Reactor
import TestSupport
import Testing

@testable import Hiredis

@Suite("The pipeline", .timeLimit(.minutes(5)))
struct PipelineTests {
    /// Answers every `ECHO` with its argument.
    @Sendable static func echo(_ peer: FakePeerConnection) throws {
        try peer.shakeHands()
        while true {
            let command = try peer.readCommand()
            try peer.send("+\(command.last ?? "")\r\n")
        }
    }

    @Test("The socket has TCP_NODELAY set, so a command does not wait for earlier ones to be acknowledged")
    func noDelay() async throws {
        try await FakePeer.with { peer in
            try peer.shakeHands()
            try peer.hang()
        } _: { peer in
            try await withClient(peer.url) { client in
                await client.keepConnected()
                await client.waitForHealth(\.isReady)
                let socket = try #require(await client.withConnection { $0.link?.socket })
                var isOn: CInt = 0
                var size = socklen_t(MemoryLayout<CInt>.size)
                #expect(getsockopt(socket, CInt(IPPROTO_TCP), TCP_NODELAY, &isOn, &size) == 0 && isOn != 0)
            }
        }
    }

    /// Each command is 26 bytes long.
    @Test(
        "The commands of one reactor turn are sent in one write, or in several if they exceed `earlyWriteSize`",
        arguments: [(40, 1), (140, 3)])
    func oneWrite(count: Int, writes: Int) async throws {
        let chunks = Record<Int>()
        try await FakePeer.with { peer in
            try peer.shakeHands()
            var commands = 0
            while true {
                commands += try peer.readChunk().filter { $0 == UInt8(ascii: "*") }.count
                chunks.append(commands)
                if commands == count { try peer.send(String(repeating: ":1\r\n", count: count)) }
            }
        } _: { peer in
            try await withClient(peer.url, testConfiguration { $0.earlyWriteSize = 1_400 }) { client in
                await client.keepConnected()
                await client.waitForHealth(\.isReady)
                let before = await client.withConnection { $0.link?.writeCount ?? 0 }
                let results = await client.pipeline(
                    (0..<count).map { RedisCommand("GET", "key-\(100 + $0)") }, timeout: .seconds(100))
                #expect(results.allSatisfy { (try? $0.get()) == .integer(1) })
                #expect(await client.withConnection { $0.link?.writeCount ?? 0 } == before + writes)
                #expect(chunks.elements.last == count)
            }
        }
    }

    @Test("`hurry` writes a submitted command before the reactor's turn ends, and only once")
    func hurry() async throws {
        let answers = Record<RedisValue?>()
        try await FakePeer.with(Self.echo) { peer in
            try await withClient(peer.url) { client in
                await client.keepConnected()
                await client.waitForHealth(\.isReady)
                let writes = await client.withConnection { connection in
                    connection.submit(RedisCommand("ECHO", "now"), deadline: .now + .seconds(100)) {
                        answers.append(try? $0.get())
                    }
                    let before = (connection.link?.writeCount ?? 0)
                    connection.hurry()
                    let after = (connection.link?.writeCount ?? 0)
                    connection.hurry()
                    return [after - before, (connection.link?.writeCount ?? 0) - after]
                }
                #expect(writes == [1, 0])
                let later = try await client.command("ECHO", "later")
                #expect(later == .status("later"))
                #expect(answers.elements == [.status("now")])
            }
        }
    }

    @Test("Commands submitted before the connection is ready are sent in order once it is")
    func early() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                let commands = (0..<1_000).map { RedisCommand("RPUSH", "list", "\($0)") }
                let results = await client.pipeline(commands, timeout: .seconds(100))
                #expect(results.map { try? $0.get().integer } == (1...1_000).map { Int64($0) })
            }
        }
    }

    @Test("The client waits for a full socket to drain and loses no command")
    func backPressure() async throws {
        try await RedisTestServer.with { server in
            var configuration = testConfiguration()
            configuration.limits.bulkBytes = 1 << 20
            try await withClient(server.url, configuration) { client in
                let big = String(repeating: "x", count: 1 << 20)
                let results = await client.pipeline(
                    (0..<24).map { _ in RedisCommand("ECHO", big) }, timeout: .seconds(100))
                #expect(results.count == 24)
                #expect(results.allSatisfy { (try? $0.get().string?.utf8.count) == 1 << 20 })
            }
        }
    }

    @Test("A completion handler is never called from within `submit`, even if the command is refused")
    func neverInside() async throws {
        try await FakePeer.with(Self.echo) { peer in
            try await withClient(peer.url, testConfiguration { $0.maximumPending = 1 }) { client in
                let codes = Record<RedisError.Code?>()
                await client.withConnection { connection in
                    let isInside = OnReactor(true)
                    func submit(_ command: RedisCommand, _ deadline: Instant) {
                        connection.submit(command, deadline: deadline) { result in
                            #expect(!isInside.value)
                            if case .failure(let error) = result { codes.append(error.code) } else { codes.append(nil) }
                        }
                    }
                    submit(RedisCommand("ECHO", "x"), .now + .seconds(100))
                    submit(RedisCommand("ECHO", "x"), .now + .seconds(100))
                    submit(RedisCommand("MONITOR"), .now + .seconds(100))
                    submit(RedisCommand("SUBSCRIBE", "x"), .now + .seconds(100))
                    isInside.value = false
                }
                let all = await codes.wait { $0.count == 4 }
                #expect(Set(all) == [nil, .overloaded, .unsupportedCommand])
            }
        }
    }

    @Test("A cancelled command returns at once, and its late reply is not delivered to another command")
    func cancellation() async throws {
        let (received, release) = (Gate(), Gate())
        try await FakePeer.with { peer in
            try peer.shakeHands()
            let commands = try (0..<3).map { _ in try peer.readCommand() }
            received.open()
            release.waitBlocking()
            for command in commands { try peer.send("+\(command[1])\r\n") }
            try peer.hang()
        } _: { peer in
            try await withClient(peer.url) { client in
                async let first = client.command("ECHO", "first")
                try await client.waitForPending(1)
                let cancelled = Task { await client.failure(of: "ECHO", "second") }
                try await client.waitForPending(2)
                async let third = client.command("ECHO", "third")
                await received.wait()
                cancelled.cancel()
                let error = await cancelled.value
                #expect(error?.code == .cancelled)
                #expect(error?.mayHaveBeenExecuted == true)
                #expect(
                    await client.withConnection { $0.pendingCount } == 3, "the cancelled command must keep its slot")
                release.open()
                let neighbours = try await [first.string, third.string]
                #expect(neighbours == ["first", "third"])
                #expect(await client.withConnection { $0.pendingCount } == 0)
            }
            #expect(peer.acceptedCount == 1)
        }
    }

    @Test("A command from a task that is already cancelled is not sent")
    func cancelledBefore() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                let task = Task {
                    withUnsafeCurrentTask { $0?.cancel() }
                    return await client.failure(of: "SET", "x", "y")
                }
                let error = await task.value
                #expect(error?.code == .cancelled)
                #expect(error?.mayHaveBeenExecuted == false)
                let exists = try await client.command("EXISTS", "x")
                #expect(exists == .integer(0))
            }
        }
    }

    @Test("Every reply reaches its own caller while many commands are cancelled")
    func cancelStorm() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for worker in 0..<16 {
                        group.addTask {
                            for round in 0..<100 {
                                let text = "\(worker).\(round)"
                                let task = Task { try await client.command("ECHO", text).string }
                                if (worker + round).isMultiple(of: 2) { task.cancel() }
                                let result = await task.result
                                switch result {
                                case .success(let reply): #expect(reply == text)
                                case .failure(let error): #expect((error as? RedisError)?.code == .cancelled)
                                }
                            }
                        }
                    }
                    try await group.waitForAll()
                }
                #expect(try await client.command("ECHO", "end").string == "end")
                #expect(await client.generation == 1)
                #expect(await client.withConnection { $0.pendingCount } == 0)
            }
        }
    }

    @Test("commands cancelled while there is no connection do not pile up")
    func cancelWithoutConnection() async throws {
        let client = try RedisClient(
            url: RedisURL("redis://127.0.0.1:\(try LoopbackPort.findFree())"), configuration: testConfiguration())
        await client.withConnection { connection in
            for _ in 0..<10_000 {
                let id = connection.submit(RedisCommand("PING"), deadline: .now + .seconds(60)) { _ in }
                connection.cancel(id)
            }
            #expect(connection.pendingCount < 200)
        }
        await client.close(timeout: .zero)
    }

    @Test("A pipeline returns its results, including errors, in the order of its commands")
    func pipelineOrder() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                let results = await client.pipeline(
                    [RedisCommand("SET", "x", "1"), RedisCommand("LPUSH", "x", "1"), RedisCommand("GET", "x")],
                    timeout: .seconds(100))
                let values = results.map { try? $0.get() }
                #expect(values[0] == .status("OK"))
                #expect(values[1]?.serverError?.code == "WRONGTYPE")
                #expect(values[2]?.string == "1")
                #expect(await client.pipeline([], timeout: .seconds(1)).isEmpty)
            }
        }
    }

    @Test("A command whose deadline has already passed is not sent")
    func passedDeadline() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                _ = try await client.command("PING")
                let error = await client.failure(of: "SET", "x", "1", timeout: .zero)
                #expect(error?.code == .timedOut)
                #expect(error?.outcome == .notApplied)
                #expect(try await client.command("EXISTS", "x") == .integer(0))
            }
        }
    }
}
