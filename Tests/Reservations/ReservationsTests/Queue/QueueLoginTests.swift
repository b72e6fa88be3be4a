import InMemoryLogging
import Logging
import RedisLocks
import Reservations
import ReservationsSupport
import SuiteSupport
import TestSupport
import Testing

@Suite("Reservations while the login to Redis fails", .timeLimit(.minutes(5)))
struct QueueLoginTests {
    @Test(
        "A queue's writes, blocking reads and announcements resume after a failed login",
        arguments: LoginTrouble.Kind.allCases)
    func queue(kind: LoginTrouble.Kind) async throws {
        try await RedisTestServer.with { server in
            let trouble = try LoginTrouble(kind, on: [server])
            let log = InMemoryLogHandler()
            var configuration = RedisStreamQueue.Configuration.patient
            configuration.credentials = { _ in .init(user: "app", password: try trouble.password()) }
            let queue = try RedisStreamQueue(
                server.url, configuration: configuration, logger: Logger(label: "test") { _ in log })
            let news = await queue.announcements(of: 0)
            try await waitUntil("the queue has subscribed") { try !server.command("PUBSUB", "CHANNELS").isEmpty }

            try trouble.begin()
            async let entries = queue.read(0, after: .start, limit: 1, wait: .seconds(60))
            async let appended: Void = queue.append(StreamQueueRig.names(0..<1), to: 0)
            try await waitUntil("the log names the cause") { "\(log.entries)".contains(trouble.cause) }
            try trouble.end()

            try await appended
            #expect(try await entries.count == 1)
            try await waitUntil("the queue has subscribed again") { try !server.command("PUBSUB", "CHANNELS").isEmpty }
            try await queue.announce(QueueProgress(served: 1, decided: 1, took: .zero), of: 0)
            #expect(await news.first { _ in true }?.served == 1)
            #expect(!"\(log.entries)".contains("secret"))
            await queue.close()
        }
    }
}
