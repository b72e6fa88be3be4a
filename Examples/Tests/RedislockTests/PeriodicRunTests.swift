import Foundation
import RedislockSupport
import TestSupport
import Testing

@Suite("redislock with periodic jobs", .timeLimit(.minutes(5)))
struct PeriodicRunTests {
    @Test("A job runs once per period, and a second run exits with 75")
    func oncePerPeriod() async throws {
        // The period began twelve hours ago, so it does not end during the test.
        let start = Int(Date().timeIntervalSince1970) - 43_200
        let offset = "--offset \(start % 86_400)"
        try await JobLock.with { job in
            #expect(try await job.run("--once-per 24h \(offset)").status == 0)
            let again = try await job.run("--once-per 1d \(offset)")
            #expect(again.status == 75 && again.errors.contains("already run"), "\(again)")
            let monthly = try await job.run("--occurrence \(start)000 -E 0", "echo ran")
            #expect(monthly.status == 0 && monthly.output.isEmpty && monthly.errors.contains("another schedule"))
            let quiet = try await job.run("--once-per 1d \(offset) -E 0", "echo ran")
            #expect(quiet.status == 0 && quiet.output.isEmpty && quiet.errors.isEmpty, "\(quiet)")
            #expect(try await job.run("--occurrence \(start)001", "echo ran").output == "ran\n")
            let ahead = try await job.run("--occurrence \(start)000000")
            #expect(ahead.status == 64 && ahead.errors.contains("--occurrence"), "\(ahead)")
        }
    }

    @Test("With --until-done, only a run that exits with 0 counts as done, not one that fails or is signalled")
    func untilDone() async throws {
        let options = "--occurrence 1000 --until-done"
        try await JobLock.with { job in
            #expect(try await job.run(options, "exit 3").status == 3)
            var successor: Task<Tool.Finished, any Error>?
            try await job.hold(options) { _ in
                successor = Task { try await job.run(options, "echo ran") }
                let other = try await job.run("\(options) -n")
                #expect(other.status == 75 && other.errors.contains("running elsewhere"), "\(other)")
            }
            #expect(try await successor?.value.output == "ran\n")
            #expect(try await job.run(options).status == 75)
            #expect(try job.server.command("EXISTS", "job") == "0")
        }
    }

    @Test("A run whose lease is lost keeps its key while the command is being terminated")
    func keyOutlastsLoss() async throws {
        try await JobLock.with { job in
            let redis = "redis-cli -p \(job.server.port)"
            // Refused renewals end the lease, and the key does not expire meanwhile.
            let script = """
                trap 'trap "" TERM; \(redis) EXISTS job; exit' TERM
                { \(redis) ACL SETUSER default -pexpire; \(redis) PERSIST job; } >/dev/null; sleep 600 & wait
                """
            let lost = try await job.run("--occurrence 1000 --ttl 15s", script)
            #expect(lost.status == 74 && lost.output == "1\n", "\(lost)")
        }
    }

    @Test("With --until-done, a run that lost its lock is not done, even if it exits with 0")
    func loss() async throws {
        let options = "--occurrence 1000 --until-done"
        let script = "trap 'exit 0' TERM; '\(Tool.path)' break --key job --yes; sleep 600 & wait"
        try await JobLock.with { job in
            let lost = try await job.run("\(options) --ttl 15s", script)
            #expect(lost.status == 74, "\(lost)")
            #expect(try await job.run(options, "echo ran").output == "ran\n")
        }
    }

    @Test(
        "After a run that has failed or was killed, a retry says so and exits with 76, also with -E",
        arguments: [("exit 3", "has failed"), ("kill -KILL $PPID", "may have succeeded")])
    func alreadyAttempted(script: String, words: String) async throws {
        try await JobLock.with { job in
            #expect(try await job.run("--occurrence 1000", script).status != 0)
            try job.server.command("DEL", "job")
            let retry = try await job.run("--occurrence 1000 -E 0", "echo ran")
            #expect(retry.status == 76 && retry.output.isEmpty && retry.errors.contains(words), "\(retry)")
        }
    }
}
