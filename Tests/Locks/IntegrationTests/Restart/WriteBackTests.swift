import InMemoryLogging
import Logging
import RedisLocks
import TestSupport
import Testing

@Suite("Writing back the records of jobs", .timeLimit(.minutes(5)))
struct WriteBackTests {
    private static let (runKey, attemptKey) = ("{job}:job:{done}:fence", "{job}:job:{attempt}:fence")

    @Test(
        "A stricter guard keeps the write-back",
        arguments: [RedisLocks.Configuration.patient.with { $0.restartGuard = .on }, .guarded(.on(replicas: 0))])
    func stricterGuard(configuration: RedisLocks.Configuration) async throws {
        try await withLocks(configuration: configuration) { server, locks in
            try await locks.initialize()
            try await locks.runOnce("job", occurrence: 5) { _ in }
            let record = try server.command("GET", Self.runKey)
            try server.restartEmpty()
            try await waitUntil("the idle client has written back") { try server.command("GET", Self.runKey) == record }
            #expect(try await locks.attempt("a").attempt == .paused)
        }
    }

    @Test("A repeated job does not run again after a restart from a snapshot in which its run was forgotten")
    func repetition() async throws {
        try await withLocks { server, locks in
            // The first run is much older than its repetition.
            try server.command("SET", Self.runKey, "4 forgotten", "EX", "3600")
            try server.command("SET", Self.attemptKey, "5 0 1000 failed ", "EX", "3600")
            try server.command("SAVE")
            try await locks.runOnce("job", occurrence: 5) { _ in }
            let record = try server.command("GET", Self.runKey)
            try server.restart()
            try await locks.connect()
            #expect(try record.hasPrefix("5 ") && server.command("GET", Self.runKey) == record)
        }
    }

    @Test("A new job keeps its earliest start, and writes it back over a later one")
    func firstStart() async throws {
        try await RedisTestServer.with { server in
            let (key, later) = ("shop:redis-locks:{shop:job}:start:fence", "999999999999999")
            try server.command("SET", key, later, "EX", "3600")
            try server.command("SAVE")
            try await RedisLocks.with(.node(server.url), configuration: .under("shop:")) { locks in
                let schedule = RedisLocks.JobSchedule.cron("0 0 29 2 *", in: "UTC")
                async let _ = locks.jobService("job", schedule: schedule, startingDeadline: .seconds(1)) { _, _ in }
                    .run()
                try await waitUntil("the start is stored") { try server.command("GET", key) != later }
                let start = try server.command("GET", key)
                #expect(try Int64(server.command("TTL", key)) ?? 0 > 366 * 86_400)
                // The client has read the earlier response once it has this one.
                _ = try await locks.status(of: "job")
                try server.restart()
                try await waitUntil("the start is written back") { try server.command("GET", key) == start }
            }
        }
    }

    @Test("A lasting unknown error stops neither locks nor jobs, is logged once, and the write-back is tried again")
    func unknownError() async throws {
        let log = InMemoryLogHandler()
        var options = RedisTestServer.Options()
        options.isPersistent = true
        try await RedisTestServer.with(options) { server in
            try await FaultProxy.with(to: server.port) { proxy in
                let logger = Logger(label: "test") { _ in log }
                try await RedisLocks.with(.node(proxy.url), configuration: .patient, logger: logger) { locks in
                    try await locks.runOnce("job", occurrence: 5) { _ in }
                    try server.command("DEL", Self.runKey)
                    proxy.set(.requests) { $0.isWriteBack ? .tooManyKeys(for: $0) : .pass }
                    try server.restart()
                    try await locks.connect()
                    #expect(try await locks.attempt("a").attempt == .granted)
                    #expect(try await locks.runOnce("other", occurrence: 5) { _ in 1 } == .ran(1))
                    proxy.heal()
                    try await waitUntil("the job is written back") { try server.command("EXISTS", Self.runKey) == "1" }
                }
            }
        }
        #expect(log.warnings(mentioning: "Number of keys").count == 1)
    }
}

extension FaultProxy.Request {
    fileprivate var isWriteBack: Bool { arguments.count { $0.hasPrefix("{job}:job:") } == 2 && script == nil }
}

extension FaultProxy.Verdict {
    /// Makes Redis respond to a script with an error that the client does not know.
    static func tooManyKeys(for request: FaultProxy.Request) -> Self {
        .replace("$1\r\n\(request.arguments[2])\r\n", with: "$1\r\n9\r\n")
    }
}

extension InMemoryLogHandler {
    func warnings(mentioning text: String) -> [Entry] {
        entries.filter { $0.level == .warning && "\($0.metadata)".contains(text) }
    }
}
