import CRawRedis
import Histogram
import RedisLocks
import Synchronization

/// Measures the library as a program uses it: tasks that share one client call `withLock` with an empty body.
final class LibraryContender: Contender {
    let name: String
    let verbs: Set<String>
    private let locks: RedisLocks
    private let workers: Int
    private let nameOf: @Sendable (_ worker: Int, _ turn: Int) -> String
    private let ttl: Duration

    init(
        _ name: String, _ library: OpenedLibrary, workers: Int, ttl: Duration,
        nameOf: @escaping @Sendable (_ worker: Int, _ turn: Int) -> String
    ) {
        self.name = name
        locks = library.locks
        verbs = library.verbs.union([ServerDelta.registration])
        self.workers = workers
        self.ttl = ttl
        self.nameOf = nameOf
    }

    func run(seconds: Double) async throws -> Sample {
        // Creating and merging histograms takes longer than several pairs, so both happen outside the measured time.
        let sheets = (0..<workers).map { _ in Sheet() }
        let before = raw_process_cpu_us()
        let start = raw_now_ns()
        let end = start + UInt64(seconds * 1e9)
        await withDiscardingTaskGroup { group in
            for (worker, sheet) in sheets.enumerated() {
                group.addTask { await self.work(worker, until: end, on: sheet) }
            }
        }
        let (elapsed, spent) = (raw_now_ns() - start, raw_process_cpu_us() - before)
        let parts = sheets.map { $0.take() }
        var result = Sample.merged(parts)
        result.seconds = Double(elapsed) / 1e9
        result.byWorker = parts.map(\.operations)
        result.clientMicroseconds = Double(spent)
        return result
    }

    /// Holds a worker's sample. `take` moves the sample out, so that changing it causes no copy.
    private final class Sheet: Sendable {
        private let sample = Mutex<Sample?>(Sample())

        func take() -> Sample { sample.withLock { $0.take() } ?? Sample() }
        func put(_ figures: Sample) { sample.withLock { $0 = figures } }
    }

    private func work(_ worker: Int, until end: UInt64, on sheet: Sheet) async {
        var sample = sheet.take()
        var before = raw_now_ns()
        var turn = 0
        while before < end {
            do {
                try await locks.withLock(nameOf(worker, turn), ttl: ttl) { _ in }
                sample.operations += 1
            } catch {
                sample.errors += 1
                sample.firstError = sample.firstError ?? "\(error)"
                // The run fails anyway, so stop before errors fill the memory.
                if sample.errors >= 100 { break }
            }
            turn += 1
            let now = raw_now_ns()
            sample.latencies.record(now - before)
            before = now
        }
        sheet.put(sample)
    }
}
