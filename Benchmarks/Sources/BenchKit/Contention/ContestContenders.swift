import CRawRedis
import RedisLocks
import Synchronization

/// A contest with what came of each round of it.
protocol ContestContender: Contender {
    /// One for each run, the warm-up first.
    var histories: [HoldHistory] { get }
}

/// Tasks of this process, by one client.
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

/// Tasks of several processes.
final class ProcessContest: ContestContender {
    let name: String
    let verbs: Set<String>
    private let workers: Int
    private let processes: ContestProcesses
    private let past = Mutex<[HoldHistory]>([])

    /// - Parameters:
    ///   - contest: what each process does.
    ///   - servers: for each process, as it reaches them.
    ///   - programs: the processes run these in turns.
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
            // Under one name, each would hear of the other's holds between its own turns.
            var own = contest
            own.name += ":\(index)"
            contests.append(
                try await ProcessContest(
                    "\(build.name), \(situation)", own, on: servers, programs: [build.program],
                    verbs: options.verbs(ofBuild: index, ours: verbs)))
        }
        return contests
    }
}

extension OpenedLibrary {
    /// Both halves of a pair, and what a waiter's look costs.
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
