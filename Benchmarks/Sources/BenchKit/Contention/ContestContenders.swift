import CRawRedis
import RedisLocks
import Synchronization

/// A contest that keeps the history of each round.
protocol ContestContender: Contender {
    /// One history for each run, starting with the warm-up.
    var histories: [HoldHistory] { get }
}

/// A contest among tasks of this process that share one client.
final class LocalContest: ContestContender {
    let name: String
    let verbs: Set<String>
    private let contest: Contest
    private let locks: RedisLocks
    private let past = Mutex<[HoldHistory]>([])

    init(_ name: String, _ contest: Contest, on locks: RedisLocks, verbs: Set<String>) {
        self.name = name
        self.verbs = verbs
        self.contest = contest
        self.locks = locks
    }

    var histories: [HoldHistory] { past.withLock { $0 } }

    func run(seconds: Double) async throws -> Sample {
        let before = raw_process_cpu_us()
        let holds = try await contest.run(on: [locks], seconds: seconds)
        let spent = raw_process_cpu_us() - before
        let history = try HoldHistory(holds, workersPerProcess: contest.workers)
        past.withLock { $0.append(history) }
        return Sample(history, workers: contest.workers, clientMicroseconds: Double(spent))
    }
}

/// A contest among tasks of several processes.
final class ProcessContest: ContestContender {
    let name: String
    let verbs: Set<String>
    private let workers: Int
    private let processes: ContestProcesses
    private let past = Mutex<[HoldHistory]>([])

    /// - Parameters:
    ///   - contest: what each process does.
    ///   - servers: the servers as each process reaches them.
    ///   - programs: assigned to the processes round-robin.
    init(_ name: String, _ contest: Contest, on servers: [Servers], programs: [String], verbs: Set<String>) async throws
    {
        self.name = name
        self.verbs = verbs
        workers = contest.workers
        processes = try await ContestProcesses(contest, on: servers, programs: programs)
    }

    var histories: [HoldHistory] { past.withLock { $0 } }

    func run(seconds: Double) async throws -> Sample {
        let (holds, spent) = try await processes.run(seconds: seconds)
        let history = try HoldHistory(holds, workersPerProcess: workers)
        past.withLock { $0.append(history) }
        return Sample(history, workers: processes.count * workers, clientMicroseconds: spent)
    }

    func close() { processes.end() }
}

extension Context {
    /// The same contest for each build of the library.
    func contests(
        _ situation: String, _ contest: Contest, on servers: [Servers], verbs: Set<String>
    ) async throws -> [ProcessContest] {
        var contests: [ProcessContest] = []
        for (index, build) in options.builds.enumerated() {
            // With a shared name, each build would be notified of the other's holds between its own turns.
            var own = contest
            own.name += ":\(index)"
            contests.append(
                try await ProcessContest(
                    "\(build.name), \(situation)", own, on: servers, programs: [build.program],
                    verbs: verbs))
        }
        return contests
    }
}

extension OpenedLibrary {
    /// The commands of an acquire and a release, and the command with which a waiter registers.
    var contestVerbs: Set<String> { verbs.union([ServerDelta.registration]) }
}

extension Sample {
    init(_ history: HoldHistory, workers: Int, clientMicroseconds: Double) {
        self.init()
        operations = history.count
        seconds = history.seconds
        byWorker = history.counts(workers: workers)
        self.clientMicroseconds = clientMicroseconds
    }
}
