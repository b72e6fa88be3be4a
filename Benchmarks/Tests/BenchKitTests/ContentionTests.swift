import Testing

@testable import BenchKit

/// Tests the analysis of contests: who held the name, in which order, and whether holds overlapped.
@Suite(.timeLimit(.minutes(5))) struct ContentionTests {
    private static func hold(_ token: Int64, _ worker: Int64, _ began: UInt64, _ ended: UInt64) -> Hold {
        Hold(token: token, worker: worker, began: began, ended: ended)
    }

    @Test func `a history counts a change only when the lock passes to another task or process`() throws {
        // Workers 0 and 1 are in one process, and 2 and 3 in another. The holds are unordered, as they are in real
        // runs.
        let history = try HoldHistory(
            [
                Self.hold(5, 2, 600_000_000, 1_000_000_000), Self.hold(1, 0, 0, 100_000_000),
                Self.hold(2, 0, 200_000_000, 300_000_000), Self.hold(4, 1, 400_000_000, 500_000_000),
            ], workersPerProcess: 2)
        #expect(history.count == 4 && history.seconds == 1)
        #expect(history.changesPerSecond.worker == 2)
        #expect(history.changesPerSecond.process == 1)
        #expect(history.counts(workers: 4) == [2, 1, 1, 0])
        #expect(history.leastShare(processes: 2) == 0.5)
        #expect(history.leastShare(processes: 3) == 0)
    }

    @Test func `a task that keeps reacquiring the name gets a low share of the ideal, however fast it is`() throws {
        // Both histories have 500 holds of 2 ms in a second.
        let histories = try [250, 1].map { (inARow: Int64) in
            let holds = (0..<500).map { (turn: Int64) in
                let began = UInt64(turn) * 2_000_000
                return Self.hold(turn, turn / inARow % 2, began, began + 2_000_000)
            }
            return try HoldHistory(holds, workersPerProcess: 1)
        }
        var row = ResultRow(workload: "contention", impl: "library", nodes: 1, workers: 2)
        ContentionWorkload.add(histories[...], far: nil, to: &row)
        #expect(row.extra["holds_to_ideal"] == 1)
        #expect(row.spreads["share_of_ideal"] == Spread([0.002, 0.998]))
        let line = try row.json()
        #expect(line.contains("\"share_of_ideal_min\":0.002") && line.contains("\"share_of_ideal_max\":0.998"))
    }

    @Test func `a starving far process shows in the least share, the longest wait and its own rate`() throws {
        // In one second, processes 0 and 1 get four holds each. Processes 2 and 3 ask at the start, and get one each.
        let starving = zip(Int64(0)..., [0, 1, 0, 1, 0, 1, 0, 1, 2, 3]).map { (turn: Int64, worker: Int64) in
            let began = UInt64(turn) * 100_000_000
            return Hold(
                token: turn, worker: worker, began: began, ended: began + 100_000_000, asked: worker < 2 ? began : 0)
        }
        let prompt = starving.map {
            Hold(token: $0.token, worker: $0.worker, began: $0.began, ended: $0.ended, asked: $0.began)
        }
        let histories = try [prompt, starving, prompt].map { try HoldHistory($0, workersPerProcess: 1) }
        var row = ResultRow(workload: "contention", impl: "library", nodes: 1, workers: 4)
        ContentionWorkload.add(histories[...], far: RoundTrip(added: .milliseconds(1), microseconds: 1100), to: &row)
        let cells = ResultTable(rows: [row]).table.cells
        #expect(
            cells[0].dropFirst(2).dropLast() == [
                "poorest process' share", "longest wait ms", "holds/s of a near process", "holds/s of a far process",
            ])
        #expect(cells[1].dropFirst(2).dropLast() == ["0.40", "900", "4", "1"])
        #expect(row.extra["far_round_trip_us"] == 1100)
    }

    @Test func `a wait is measured in rounds of the queue, and in the holds of others`() throws {
        // A hold takes a second. Worker 1 asks in the middle of the first, and gets the fourth.
        let holds = (0..<4).map { (turn: Int64) in
            let began = UInt64(turn) * 1_000_000_000
            return Hold(
                token: turn, worker: turn / 3, began: began, ended: began + 1_000_000_000,
                asked: turn < 3 ? began : 500_000_000)
        }
        let history = try HoldHistory(holds, workersPerProcess: 1)
        #expect(history.longestWait(inRoundsOf: 2) == 1.25)
        #expect(history.mostHoldsInAWait == 2)
    }

    @Test func `the holders' renewals are not counted as acquires of the waiters`() {
        var delta = ServerDelta()
        delta.calls = ["evalsha": 125, "pexpire": 100, "client|caching": 100, "pttl": 125]
        #expect(
            CrowdWorkload.commands(in: delta, seconds: 2)
                == ["renewals_per_s": 50, "acquires_per_renewal": 0.25, "reads_per_renewal": 1])
        #expect(CrowdWorkload.commands(in: ServerDelta(), seconds: 2) == ["commands": 0])
    }

    @Test func `a history with overlapping holds, a repeated token or a smaller token is refused`() {
        let first = Self.hold(7, 0, 0, 10)
        for second in [Self.hold(8, 1, 9, 20), Self.hold(7, 1, 10, 20), Self.hold(6, 1, 10, 20)] {
            #expect(throws: BenchmarkError.self) { try HoldHistory([first, second], workersPerProcess: 1) }
        }
        #expect(throws: Never.self) { try HoldHistory([first, Self.hold(8, 1, 10, 20)], workersPerProcess: 1) }
    }

    @Test func `an empty history gives zeros instead of dividing by zero`() throws {
        let history = try HoldHistory([], workersPerProcess: 4)
        #expect(history.count == 0 && history.seconds == 0)
        #expect(history.changesPerSecond.worker == 0 && history.leastShare(processes: 8) == 0)
    }

    @Test func `the many-waiters workload fails if the server never goes idle`() async throws {
        var stats = ServerStats()
        stats.trackedKeys = 10
        await #expect(throws: BenchmarkError.self) {
            try await CrowdWorkload.settle(names: 10, within: .milliseconds(1)) {
                stats.commands["evalsha", default: .init()].calls += 1
                return stats
            }
        }
        // Even an idle server is read twice, because one reading cannot show that it is idle.
        var looks = 0
        try await CrowdWorkload.settle(names: 10, within: .seconds(60)) {
            looks += 1
            return stats
        }
        #expect(looks == 2)
    }

    @Test func `a role is unchanged after encoding it as arguments and decoding it`() throws {
        let contest = Contest(name: "n", firstWorker: 4, workers: 2, hold: .milliseconds(2))
        let roles: [ContenderRole] = [
            .contest(contest, urls: ["redis://a", "redis://b"], isPrivate: true), .wait(url: "redis://a"),
            .crowd(prefix: "c:", names: 10, tasks: 100, url: "redis://a"), .relay(ports: [1, 2], delay: .seconds(1)),
        ]
        for role in roles { #expect(try ContenderRole(arguments: role.arguments) == role) }
        #expect(throws: DecodingError.self) { try ContenderRole(arguments: ["--as-contender", "{}"]) }
        #expect(try ContenderRole(arguments: ["--only", "a"]) == nil)
    }
}
