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
        let holds = try await contest.run(on: locks, seconds: seconds)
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
    private let children: [ContenderProcess]
    /// Where they write what they had.
    private let files: OwnFolder
    private let past = Mutex<[HoldHistory]>([])

    /// - Parameters:
    ///   - workers: of each process.
    init(
        _ name: String, lock: String, processes: Int, workers: Int, holdMicroseconds: Int, servers: Servers,
        verbs: Set<String>
    ) throws {
        self.name = name
        self.verbs = verbs
        self.workers = workers
        files = try OwnFolder("contest")
        children = try (0..<processes).map {
            try ContenderProcess(
                .contest(
                    Contest(
                        name: lock, firstWorker: $0 * workers, workers: workers, hold: .microseconds(holdMicroseconds)),
                    urls: servers.endpoints.map(\.url), isPrivate: servers.isPrivate))
        }
    }

    var histories: [HoldHistory] { past.withLock { $0 } }

    func run(seconds: Double) async throws -> Sample {
        let (holds, spent) = try await onThread { try self.play(seconds: seconds) }
        let history = try HoldHistory(holds, workersPerProcess: workers)
        past.withLock { $0.append(history) }
        return Sample(history, workers: children.count * workers, clientMicroseconds: spent)
    }

    private func play(seconds: Double) throws -> ([Hold], Double) {
        let paths = children.indices.map { "\(files.path)/\($0)" }
        for (child, path) in zip(children, paths) { try child.say("go \(seconds) \(path)") }
        let answers = try children.map { try $0.ask(nil) }
        let spent = answers.reduce(0.0) { $0 + (Double($1.split(separator: " ").last ?? "") ?? 0) }
        return (try paths.flatMap { try [Hold](contentsOf: $0) }, spent)
    }

    func close() async {
        for child in children { child.end() }
        files.remove()
    }
}

extension OpenedLibrary {
    /// Both halves of a pair, and what a waiter's look costs.
    var contestVerbs: Set<String> { verbs.union([ServerDelta.registration]) }
}

extension Sample {
    fileprivate init(_ history: HoldHistory, workers: Int, clientMicroseconds: Double) {
        self.init()
        operations = history.count
        seconds = history.seconds
        byWorker = history.counts(workers: workers)
        self.clientMicroseconds = clientMicroseconds
    }
}
