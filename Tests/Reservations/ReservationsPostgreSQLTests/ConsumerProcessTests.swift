import Foundation
import PostgreSQLSupport
import Reservations
import TestSupport
import Testing

@Suite("A consumer in two processes", .timeLimit(.minutes(5)))
struct ConsumerProcessTests {
    @Test(
        "A leader that was frozen past its lease handles no more of its page, and later continues after the other one")
    func frozenLeaderInRealTime() async throws {
        try await PostgreSQLTestCluster.with { postgres in
            try await RedisTestServer.with { redis in
                try await withStore(url: postgres.url, { $0.schema = "reservations" }) { store in
                    try await stock(store, 9)
                    for holder in ["ann", "bob", "cid"] { _ = try await store.claim(claim(by: holder), by: .atomic) }
                    let arguments = ["consumer", "--store", postgres.url, "--redis", redis.url]
                    let first = try WorkerProcess(arguments + ["--freeze", "ann", "--ttl", "3"])
                    defer { first.kill() }
                    var firstLines = first.lines.makeAsyncIterator()
                    #expect(await firstLines.next() == "ann")

                    let second = try WorkerProcess(arguments)
                    defer { second.kill() }
                    var secondLines = second.lines.makeAsyncIterator()
                    for holder in ["ann", "bob", "cid"] { #expect(await secondLines.next() == holder) }
                    first.signal(SIGCONT)
                    second.signal(SIGTERM)
                    #expect(await secondLines.next() == "stopped")

                    _ = try await store.claim(claim(by: "dan"), by: .atomic)
                    #expect(await firstLines.next() == "dan")
                }
            }
        }
    }
}
