import Reactor
import TestSupport
import Testing

@testable import Hiredis

@Suite("Memory that serves one command after the other", .timeLimit(.minutes(5)))
struct ReuseTests {
    private final class Thing {
        let number: Int

        init(_ number: Int) { self.number = number }
    }

    @Test("a spare is handed out once")
    func once() {
        var spares = Spares<Thing>()
        spares.keep(Thing(1))
        let numbers = [spares.take()?.number, spares.take()?.number]
        #expect(numbers == [1, nil])
    }

    @Test("one that somebody still refers to is never handed out")
    func referred() {
        var spares = Spares<Thing>()
        let thing = Thing(1)
        spares.keep(thing)
        let taken = withExtendedLifetime(thing) { spares.take()?.number }
        #expect(taken == nil)
    }

    @Test("of a burst only so many are kept, and none after the end")
    func bounded() {
        var spares = Spares<Thing>()
        for number in 0..<10_000 { spares.keep(Thing(number)) }
        #expect(spares.objects.count == 256)
        spares.close()
        spares.keep(Thing(0))
        #expect(spares.objects.isEmpty)
    }

    @Test("replies that are kept stay as they were, whatever comes behind them")
    func keptReplies() async throws {
        let long = String(repeating: "x", count: ShortReplies.longest + 1)
        let bulk = { (text: String) in RedisValue.bulk(Array(text.utf8)) }
        let replies: [(source: String, value: RedisValue)] = [
            ("'one'", bulk("one")),
            ("''", bulk("")),
            ("{}", .array([])),
            ("{1, 'two', -1, 4}", .array([.integer(1), bulk("two"), .integer(-1), .integer(4)])),
            ("{'three', 'four'}", .array([bulk("three"), bulk("four")])),
            ("{'five', '\(long)'}", .array([bulk("five"), bulk(long)])),
            ("{'six', {'seven'}, false}", .array([bulk("six"), .array([bulk("seven")]), .null])),
            ("{1, 2, 3, 4, 5}", .array((1...5).map(RedisValue.integer))),
        ]
        // Each behind each.
        let sequence = replies.flatMap { first in replies.flatMap { [first, $0] } }
        let commands = sequence.map { RedisCommand("EVAL", "return \($0.source)", "0") }
        try await RedisTestServer.with { server in
            try await withClient(server.url, testConfiguration { $0.reusesReplies = true }) { client in
                var kept: [RedisValue] = []
                for command in commands { kept.append(try await client.run(command)) }
                #expect(kept == sequence.map(\.value))
                let together = try await client.pipeline(commands, timeout: .seconds(100)).map { try $0.get() }
                #expect(together == kept)
            }
        }
    }

    @Test("a command that is cancelled after its answer does not take the next one with it")
    func lateCancellation() async throws {
        try await RedisTestServer.with { server in
            try await withClient(server.url) { client in
                let replies = Record<String?>()
                // A command that waits for the connection has a timer, which refers to it.
                _ = try await client.command("PING")
                let first = await client.withConnection { Self.echo("first", over: $0, to: replies) }
                #expect(await replies.wait { $0.count == 1 } == ["first"])
                await client.withConnection { connection in
                    _ = Self.echo("second", over: connection, to: replies)
                    connection.cancel(first)
                }
                #expect(await replies.wait { $0.count == 2 } == ["first", "second"])
            }
        }
    }

    private static func echo(_ word: String, over connection: RedisConnection, to replies: Record<String?>) -> RequestID
    {
        connection.submit(RedisCommand("ECHO", word), deadline: .now + .seconds(100)) {
            replies.append((try? $0.get())?.string)
        }
    }
}
