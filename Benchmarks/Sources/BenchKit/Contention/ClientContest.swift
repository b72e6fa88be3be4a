import Synchronization

/// Clients in up to eight processes that compete for one name. Half of the processes are further from the servers.
///
/// Each run has new processes, so that the connections of other contests do not slow the relay.
final class ClientContest: ContestContender {
    private static let mostProcesses: Int = 8

    let name: String
    let verbs: Set<String>
    private let contest: Contest
    private let servers: [Servers]
    private let program: String
    private let past: Mutex<[HoldHistory]> = Mutex([])

    /// - Parameter contest: has a worker for each client of all processes.
    init(_ name: String, _ contest: Contest, near: Servers, far: Servers, program: String, verbs: Set<String>) {
        let processes: Int = min(contest.workers, Self.mostProcesses)
        var share: Contest = contest
        share.workers /= processes
        share.hasOwnClients = true
        self.contest = share
        self.name = name
        self.verbs = verbs
        self.program = program
        servers = (0..<processes).map { $0 < processes / 2 ? near : far }
    }

    var histories: [HoldHistory] { past.withLock { $0 } }

    /// Many clients need longer runs, or each would get too few grants to compare their shares.
    func length(ofRun seconds: Double) -> Double {
        guard contest.hold > .zero else { return seconds }
        return seconds * max(Double(servers.count * contest.workers) / 32, 1)
    }

    func run(seconds: Double) async throws -> Sample {
        let processes: ContestProcesses = try await ContestProcesses(contest, on: servers, programs: [program])
        defer { processes.end() }
        let (holds, spent): ([Hold], Double) = try await processes.run(seconds: length(ofRun: seconds))
        let history: HoldHistory = try HoldHistory(holds, workersPerProcess: 1)
        past.withLock { $0.append(history) }
        return Sample(history, workers: servers.count * contest.workers, clientMicroseconds: spent)
    }
}
