import TestSupport

/// Counts the work that each server of a deployment does for a contender, in turns that are not timed.
struct ServerWork {
    private let watchers: [RawConnection]
    private let isSharded: Bool
    private var deltas: [ServerDelta]
    private var done = Sample()

    init(_ deployment: Deployment) throws {
        watchers = try deployment.shards.joined().map { try RawConnection(Endpoint($0.url)) }
        isSharded = deployment.shards.count > 1
        deltas = watchers.map { _ in ServerDelta() }
    }

    mutating func count(_ contender: any Contender, for seconds: Double) async throws {
        let before = try watchers.map { try ServerStats($0) }
        let sample = try await contender.run(seconds: seconds)
        for (index, watcher) in watchers.enumerated() {
            deltas[index] = deltas[index].adding(ServerDelta(from: [before[index]], to: [try ServerStats(watcher)]))
        }
        done = Sample.merged([done, sample])
    }

    func added(to row: ResultRow) -> ResultRow {
        var row = row
        let locks = Double(max(done.operations, 1))
        let times = deltas.map { ($0.processorSeconds ?? 0) * 1e6 / locks }
        let (all, total) = (deltas.reduce(ServerDelta()) { $0.adding($1) }, times.reduce(0, +))
        row.errors += done.errors
        row.firstError = row.firstError ?? done.firstError
        row.commandsPerOp = Double(all.sent(["evalsha", "wait"])) / locks
        row.serverMicrosecondsPerOp = Double(all.microseconds(["evalsha"])) / locks
        row.serverProcessorMicrosecondsPerOp = total
        if isSharded {
            for (index, time) in times.enumerated() where total > 0 {
                row.extra["shard_\(index + 1)_share"] = time / total
            }
        } else if times.count > 1 {
            row.extra["master_cpu_us_per_op"] = times[0]
        }
        return row
    }
}
