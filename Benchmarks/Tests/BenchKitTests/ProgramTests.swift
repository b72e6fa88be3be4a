import Foundation
import TestSupport
import Testing

/// Tests the harness as a program, with its child processes. Speed is not checked.
@Suite(.timeLimit(.minutes(5))) struct ProgramTests {
    /// Returns the JSON rows of the shortest possible run.
    private static func rows(_ arguments: [String]) async throws -> [[String: Any]] {
        let text = try await withTemporaryDirectory { folder in
            let short = ["--quick", "--rounds", "1", "--seconds", "0.1", "--json", "\(folder)/run.json"]
            let harness = try SupervisedProcess(SupervisedProcess.sibling("redis-locks-bench"), short + arguments)
            defer { harness.close() }
            try #require(try await harness.waitForExit() == 0, "\(harness.output)")
            return try String(contentsOfFile: "\(folder)/run.json", encoding: .utf8)
        }
        return try text.split(separator: "\n").map {
            try #require(try JSONSerialization.jsonObject(with: Data($0.utf8)) as? [String: Any])
        }
    }

    @Test func `with --round-trip, the far half of the contending processes gets a further delay`() async throws {
        let rows = try await Self.rows(["--only", "contention", "--round-trip", "1ms"])
        #expect(rows.map { $0["workers"] as? Int } == [2, 8, 2, 8])
        #expect(rows.allSatisfy { $0["round_trip_us"] as? Double ?? 0 > 1000 && $0["ops_per_s"] as? Double ?? 0 > 0 })
        #expect(rows.map { $0["far_round_trip_us"] as? Double ?? 0 > 2000 } == [false, false, true, true])
    }

    @Test func `the fair lock is measured beside the plain one, and behind queues of two lengths`() async throws {
        let rows = try await Self.rows(["--only", "fairness"])
        func figures(_ name: String) -> [Double] { rows.map { $0[name] as? Double ?? 0 } }
        try #require(rows.map { $0["workers"] as? Int } == [2, 4, 2, 4, 16, 10, 100])
        #expect(figures("least_share")[4] == 1 && figures("scripts_per_hold")[4] >= 4)
        #expect(figures("far_round_trip_us").prefix(4).allSatisfy { $0 > 1300 })
        #expect(figures("longest_wait_in_queue_rounds").prefix(4).allSatisfy { $0 > 0 })
        let (speeds, ratios) = (figures("ops_per_s"), figures("ratio_to_fewer_processes"))
        for many in [1, 3] {
            let expected = speeds[many] / speeds[many - 1]
            #expect(abs(ratios[many] - expected) < 0.001)
        }
        // A hold takes three commands: join the queue, collect the grant, and release.
        #expect(figures("commands_per_op").suffix(2).allSatisfy { $0 >= 3 })
        #expect(figures("script_us_per_hold").suffix(2).allSatisfy { $0 > 0 })
    }

    @Test func `the workload for many clients measures only the two locks`() async throws {
        let rows = try await Self.rows(["--only", "fairness-1000"])
        #expect(rows.map { $0["workers"] as? Int } == [2, 4, 2, 4])
    }

    @Test func `another build runs in the same rounds, and ours is compared with it`() async throws {
        let program = try SupervisedProcess.sibling("redis-locks-bench")
        let rows = try await Self.rows([
            "--only", "many-tasks", "--round-trip", "0", "--against", "abc", "--client", program, "--client", program,
        ])
        #expect(
            rows.map { $0["impl"] as? String } == ["library, withLock", "library at abc, withLock", "raw", "plain"])
        let speeds = try rows.map { try #require($0["ops_per_s"] as? Double) }
        #expect(abs(try #require(rows[0]["ratio_to_against"] as? Double) - speeds[0] / speeds[1]) < 0.001)
        #expect(rows[1]["ratio_to_against"] == nil)
    }
}
