import Foundation
import RedislockSupport
import TestSupport
import Testing

@Suite("redislock with readers, semaphores, queues and leaders", .timeLimit(.minutes(5)))
struct ModeTests {
    private struct Holder: Decodable, Equatable {
        var token: Int64?
        var mode: String?
        var permits: Int?
        var limit: Int?
        var metadata: String?
    }

    private struct Status: Decodable {
        var holders: [Holder]
        var queue: [String: Int]
    }

    private func status(_ job: JobLock) async throws -> Status {
        try JSONDecoder().decode(Status.self, from: Data(try await job.ask("status --json").output.utf8))
    }

    @Test("Readers run together, and never with a writer")
    func readers() async throws {
        try await JobLock.with { job in
            try await job.hold("-s") { token in
                let (reader, writer) = try await (job.run("-sn"), job.run("-xn -E9"))
                #expect(reader.status == 0 && writer.status == 9, "\(reader) \(writer)")
                #expect(try await status(job).holders == [Holder(token: Int64(token), mode: "shared", permits: 1)])
            }
            try await job.hold("-x") { _ in
                let reader = try await job.run("--shared -n")
                #expect(reader.status == 75, "\(reader)")
                #expect(try await status(job).queue == ["admitted": 0, "waiting": 0])
            }
        }
    }

    @Test("A semaphore admits requests up to its limit, and status shows the permits")
    func semaphore() async throws {
        try await JobLock.with { job in
            try await job.hold("--limit 3 --permits 2") { token in
                let holders = try await status(job).holders
                #expect(holders == [Holder(token: Int64(token), mode: "semaphore", permits: 2, limit: 3)])
                #expect(try await job.ask("status").output.contains("\(token)  semaphore  2 of 3"))
                #expect(try await job.run("-n --limit 3").status == 0)
                #expect(try await job.run("-n --limit 3 --permits 2").status == 75)
            }
        }
    }

    @Test("Fair waiters log their positions, and run in that order")
    func order() async throws {
        try await JobLock.with { job in
            var waiters: [Task<Tool.Finished, any Error>] = []
            try await job.hold("--fair") { _ in
                for position in 1...2 {
                    waiters.append(Task { try await job.run("--fair -v -w 5m", "echo $REDISLOCK_FENCING_TOKEN") })
                    try await job.waitForQueue(of: position)
                }
                #expect(try await status(job).queue == ["admitted": 1, "waiting": 2])
            }
            var last: Int64 = 0
            for (waiter, position) in zip(waiters, 1...) {
                let result = try await waiter.value
                #expect(result.errors.contains("position=\(position)"), "\(result)")
                let token = try #require(Int64(result.output.dropLast()))
                #expect(token > last)
                last = token
            }
        }
    }

    @Test("run exits with 75 at once if the queue is full")
    func fullQueue() async throws {
        // Only raise the count, because starting that many processes would take minutes.
        let fill = """
            local tickets = redis.call('SCAN', 0, 'COUNT', 1000, 'MATCH', '*job*', 'TYPE', 'hash')[2][1]
            local queue = cjson.decode(redis.call('HGET', tickets, 'queue'))
            queue.count = queue.count + ARGV[1]
            return redis.call('HSET', tickets, 'queue', cjson.encode(queue))
            """
        try await JobLock.with { job in
            var waiter: Task<Tool.Finished, any Error>?
            try await job.hold("--fair") { _ in
                waiter = Task { try await job.run("--fair -w 5m") }
                try await job.waitForQueue(of: 1)
                try job.server.command("EVAL", fill, "0", "9999")
                let refused = try await job.run("--fair -w 1h")
                #expect(refused.status == 75 && refused.errors.contains("which is the limit"), "\(refused)")
                try job.server.command("EVAL", fill, "0", "-9999")
            }
            #expect(try await waiter?.value.status == 0)
        }
    }

    @Test("leader --follow writes a line at each change")
    func follow() async throws {
        try await JobLock.with { job in
            try await Tool.run("leader", "--key", "job", "--follow", environment: job.environment) { running, lines in
                #expect(try await lines.next() == "none")
                try await job.hold("--fair --metadata here") { token in
                    let line = try await lines.next()
                    #expect(line == "\(token) here")
                }
                #expect(try await lines.next() == "none")
                try running.send(.terminate)
            }
            let nobody = try await job.ask("leader --json")
            #expect(nobody.status == 0)
            #expect(nobody.output == "{\"key\":\"job\",\"metadata\":null,\"token\":null}\n")
        }
    }

    @Test("Metadata is printed without control characters, and is whole in JSON")
    func metadata() async throws {
        let text = "é\"\n\u{1b}[1m\u{7f}\u{9b}\u{202e}"
        try await JobLock.with { job in
            try await job.hold("--metadata \(text)") { token in
                for command in ["leader", "status", "leader --json", "status --json"] {
                    let output = try await job.ask(command).output
                    #expect(output.contains(#"\u001b[1m\u007f\u009b\u202e"#), "\(command)")
                    if command.hasPrefix("leader") { #expect(output.split(separator: "\n").count == 1) }
                }
                let line = try await job.ask("leader --json").output
                let leader = try JSONDecoder().decode(Holder.self, from: Data(line.utf8))
                #expect(leader == Holder(token: Int64(token), metadata: text))
                let holders = try await status(job).holders
                #expect(holders == [Holder(token: Int64(token), mode: "leader", permits: 1, limit: 1, metadata: text)])
            }
        }
    }
}
