/// All holds of one name, in order.
struct HoldHistory: Sendable {
    private let holds: [Hold]
    private let workersPerProcess: Int

    /// - Throws: if two holds overlap or a token does not increase, which invalidates the measurement.
    init(_ holds: [Hold], workersPerProcess: Int) throws {
        self.holds = holds.sorted { $0.began < $1.began }
        self.workersPerProcess = max(workersPerProcess, 1)
        for (earlier, later) in zip(self.holds, self.holds.dropFirst()) {
            guard earlier.ended <= later.began else {
                throw BenchmarkError("Workers \(earlier.worker) and \(later.worker) held the lock at once.")
            }
            guard earlier.token < later.token else {
                throw BenchmarkError("Token \(later.token) came after \(earlier.token).")
            }
        }
    }

    var count: Int { holds.count }

    /// The time from the first grant to the last release.
    var seconds: Double {
        guard let first = holds.first, let last = holds.last else { return 0 }
        return Double(last.ended - first.began) / 1e9
    }

    /// The longest time from a request to its grant.
    var longestWaitMilliseconds: Double { Double(holds.map { $0.began - $0.asked }.max() ?? 0) / 1e6 }

    /// The longest wait in queue rounds. In one round, each of `workers` holds the name once, at the mean rate.
    func longestWait(inRoundsOf workers: Int) -> Double {
        longestWaitMilliseconds / 1000 * Double(count) / max(seconds * Double(workers), 1e-9)
    }

    /// The most grants to others during one wait. Unlike a time, this figure does not grow when the machine stalls.
    var mostHoldsInAWait: Int {
        holds.enumerated().map { index, own in holds[..<index].reversed().prefix { $0.began >= own.asked }.count }.max()
            ?? 0
    }

    /// How often per second the lock passed to another task, and to another process.
    var changesPerSecond: (worker: Double, process: Double) {
        var changes = (worker: 0, process: 0)
        for (earlier, later) in zip(holds, holds.dropFirst()) {
            if earlier.worker != later.worker { changes.worker += 1 }
            if process(of: earlier) != process(of: later) { changes.process += 1 }
        }
        let seconds = max(seconds, 1e-9)
        return (Double(changes.worker) / seconds, Double(changes.process) / seconds)
    }

    /// Returns the number of holds of each worker.
    func counts(workers: Int) -> [Int] {
        var counts = [Int](repeating: 0, count: workers)
        for hold in holds where counts.indices.contains(Int(hold.worker)) { counts[Int(hold.worker)] += 1 }
        return counts
    }

    /// The holds of the process with the fewest, divided by the mean per process. 1 is fair.
    func leastShare(processes: Int) -> Double {
        var counts = [Int](repeating: 0, count: processes)
        for hold in holds where counts.indices.contains(process(of: hold)) { counts[process(of: hold)] += 1 }
        guard let least = counts.min(), count > 0 else { return 0 }
        return Double(least) * Double(processes) / Double(count)
    }

    private func process(of hold: Hold) -> Int { Int(hold.worker) / workersPerProcess }
}
