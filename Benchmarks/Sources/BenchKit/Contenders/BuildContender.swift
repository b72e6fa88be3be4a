/// Like ``LibraryContender``, but runs in a child process, which may use the library of another commit.
final class BuildContender: Contender {
    let name: String
    let verbs: Set<String>
    private let workers: Int
    private let process: ContestProcesses

    init(_ build: Build, prefix: String, workers: Int, on servers: Servers, verbs: Set<String>) async throws {
        name = "\(build.name), withLock"
        self.verbs = verbs
        self.workers = workers
        let contest = Contest(name: prefix, workers: workers, hasOwnNames: true)
        process = try await ContestProcesses(contest, on: [servers], programs: [build.program])
    }

    func run(seconds: Double) async throws -> Sample {
        let (holds, spent) = try await process.run(seconds: seconds)
        var sample = Sample(
            operations: holds.count, byWorker: Array(repeating: 0, count: workers), clientMicroseconds: spent)
        for hold in holds {
            sample.latencies.record(hold.released - hold.asked)
            sample.byWorker[Int(hold.worker)] += 1
        }
        sample.seconds = Double((holds.map(\.released).max() ?? 0) - (holds.map(\.asked).min() ?? 0)) / 1e9
        return sample
    }

    func close() { process.end() }
}
