import InMemoryLogging
import Logging
import ReservationStoreConformance
import Reservations
import SuiteSupport
import Synchronization
import TestSupport
import Testing

@Suite("A queue on Redis under server and network faults", .timeLimit(.minutes(5)))
struct RedisQueueFaultTests {
    /// The ACL user that the manual recommends.
    private static var minimalUser: RedisTestServer.Options {
        var options = RedisTestServer.Options()
        options.users = [
            """
            lines on >s3cret ~{rsv:q:*} ~{rsv:q:*}:* resetchannels &{rsv:q:*}:served -@all +xadd +xread +xtrim +xinfo|stream \
            +zadd +zrem +zmscore +zremrangebyscore +pexpire +time +publish +subscribe +unsubscribe +ping +auth +select \
            +role +client|setname
            """
        ]
        return options
    }

    @Test("The manual's ACL user can unsubscribe from one partition, and still receives the others' announcements")
    func minimalUserStopsListening() async throws {
        let handler = InMemoryLogHandler()
        try await RedisTestServer.with(Self.minimalUser) { server in
            let queue = try RedisStreamQueue(
                server.url(user: "lines", password: "s3cret"), configuration: .patient,
                logger: Logger(label: "test") { _ in handler })
            let listeners = { (partition: Int) in
                try server.command("PUBSUB", "NUMSUB", "{rsv:q:\(partition)}:served").contains("1")
            }
            let news = await queue.announcements(of: 1)
            let ending = Task { [stream = await queue.announcements(of: 0)] in for await _ in stream {} }
            try await waitUntil("both channels have a subscriber") { try listeners(0) && listeners(1) }
            ending.cancel()
            try await waitUntil("the first channel has no subscriber") { try !listeners(0) }
            try await queue.announce(QueueProgress(served: 1, decided: 1, took: .zero), of: 1)
            #expect(await news.first { _ in true }?.served == 1)
            await queue.close()
        }
        #expect(handler.entries.isEmpty, "\(handler.entries)")
    }

    @Test("The manual's ACL user has all permissions that a line needs")
    func minimalUser() async throws {
        try await RedisTestServer.with(Self.minimalUser) { server in
            let queue = try RedisStreamQueue(server.url(user: "lines", password: "s3cret"), configuration: .patient)
            let ann = WaitingRequest(name: RequestName(caller: "ann", key: "k"), number: 1)
            try await queue.append([ann], to: 0)
            try await queue.touch([ann.name], in: 0)
            let entries = try await queue.read(0, after: .start, limit: 9, wait: .seconds(1))
            #expect(entries.map(\.number) == [1])
            #expect(try await queue.silent(among: entries, of: 0, for: .milliseconds(1)).count <= 1)
            #expect(try await queue.lastPosition(of: 0) == entries.last?.position)
            try await queue.bury(ann.name, of: 0, reason: "test")
            let news = await queue.announcements(of: 0)
            try await waitUntil("somebody listens") {
                try server.command("PUBSUB", "NUMSUB", "{rsv:q:0}:served").contains("1")
            }
            try await queue.announce(QueueProgress(served: 1, decided: 1, took: .zero), of: 0)
            #expect(await news.first { _ in true }?.served == 1)
            try await queue.trim(0, through: entries[0].position, decided: [ann.name])
            await queue.close()
        }
    }

    @Test("A server that refuses subscriptions is logged once, however many partitions are subscribed to")
    func refused() async throws {
        var options = RedisTestServer.Options()
        options.users = ["worker on >s3cret ~* resetchannels -@all +hello +auth +client +ping"]
        let handler = InMemoryLogHandler()
        try await RedisTestServer.with(options) { server in
            let queue = try RedisStreamQueue(
                server.url(user: "worker", password: "s3cret"), configuration: .patient,
                logger: Logger(label: "test") { _ in handler })
            // Each stream ends on its own, even if it is requested again.
            for partition in [0, 1, 2, 0] { for await _ in await queue.announcements(of: partition) {} }
            await queue.close()
        }
        let told = handler.entries.filter { $0.level == .error }
        #expect(told.count == 1, "\(told)")
        #expect(told.first?.metadata["error"].map { "\($0)" }?.contains("s3cret") == false)
    }

    #if os(Linux)
        @Test(
            "A jump of the server's clock does not make a present buyer silent, even before this process has owned the line",
            arguments: [true, false])
        func clockJumps(isOwner: Bool) async throws {
            let shim = try ClockShim()
            var options = RedisTestServer.Options()
            shim.preload(into: &options)
            try await RedisTestServer.with(options) { server in
                let queue = try RedisStreamQueue(server.url, configuration: .patient)
                for caller in ["ann", "bob"] {
                    // The entries are old, so a buyer counts as present only if touched since.
                    try server.command(
                        "XADD", "{rsv:q:0}", "\(1_000 + (caller == "bob" ? 1 : 0))-0", "c", caller, "k", "k", "n", "1")
                }
                try await queue.touch([RequestName(caller: "ann", key: "k")], in: 0)
                let entries = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
                let silent = { try await queue.silent(among: entries, of: 0, for: .seconds(60)).map(\.caller) }
                if isOwner { #expect(try await silent() == ["bob"]) }
                try await shim.jump(by: .seconds(3_600), on: server)
                #expect(try await silent() == [])
                // No buyer counts as silent until all have had time to show their presence again.
                #expect(try await silent() == [])
                await queue.close()
            }
        }
    #endif
}
