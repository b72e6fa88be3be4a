/// Finds the buyers of one partition who have been absent for too long, and so miss their turn.
struct AbsenceDetector {
    let line: WaitingLine
    let partition: Int

    /// - Parameter listeningSince: the time since which waiting buyers have been able to show their presence.
    func absent(among entries: [QueueEntry], listeningSince: ContinuousClock.Instant) async throws -> Set<RequestName> {
        guard let silence: Duration = line.configuration.silence else { return [] }
        // Ask even if the result is not used: the queue detects clock jumps only by reading its clock regularly.
        let silent: Set<RequestName> = try await line.queue.silent(among: entries, of: partition, for: silence)
        guard line.now() - max(listeningSince, line.presentSince()) > silence else { return [] }
        // The presence record of a request that is missing from the queue may date from its earlier submission.
        let missing: [QueueEntry] = entries.filter { $0.position == .start && silent.contains($0.request) }
        return silent.subtracting(try await accepted(among: missing, within: silence))
    }

    /// Returns the requests that the store has accepted during the last `age`.
    private func accepted(among entries: [QueueEntry], within age: Duration) async throws -> [RequestName] {
        let numbers: [Int64] = entries.map(\.number)
        guard let first: Int64 = numbers.min(), let last: Int64 = numbers.max() else { return [] }
        let older: [WaitingRequest] = try await line.store.waiting(
            in: partition, after: first - 1, through: last, longerThan: age, limit: Int(clamping: last - first + 1))
        let olderNumbers = Set(older.map(\.number))
        return entries.filter { !olderNumbers.contains($0.number) }.map(\.request)
    }
}
