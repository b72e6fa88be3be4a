import HistoryChecking
import RedisLocks
import TestSupport

/// Moves the slots of the names that are in use from master to master, key by key.
struct SlotMoves: TopologyFaults {
    private let cluster: RedisTestCluster
    private var generator: SeededGenerator
    private var moves: [(slot: Int, span: ClosedRange<Int64>)] = []

    private static let fault = "slots moved"

    init(_ cluster: RedisTestCluster, seed: UInt64) throws {
        self.cluster = cluster
        generator = SeededGenerator(seed: seed)
        // Start the tokens an hour ahead. Otherwise the servers' shared clock would keep tokens in order, even if a
        // stream were lost or never raised.
        let (stream, inAnHour) = ("{hall}:fence", (time(nil) + 3600) * 1000)
        try cluster.master(of: stream).command("XADD", stream, "MAXLEN", "0", "\(inAnHour)-0", "", "")
    }

    var url: String { cluster.url }
    var required: Set<String> { [Self.fault] }

    func problems(in report: TopologyReport) -> [String] {
        var problems: [String] = []
        let wasHeld = moves.contains { move in
            report.leases(during: move.span).contains { $0.names.map(cluster.slot).contains(move.slot) }
        }
        if !wasHeld { problems.append("No name was held while its slot moved.") }
        if !report.leases.contains(where: { Set($0.names.map(cluster.slot)).count > 1 }) {
            problems.append("No lease had names of several tags.")
        }
        // A lease may expire on a busy machine, but no move may take its key away.
        if let taken = report.failures[LeaseLossReason.taken.rawValue] {
            problems.append("The servers denied \(taken) leases that were valid.")
        }
        return problems
    }

    mutating func strike(_ workers: [SupervisedProcess]) async throws -> String {
        let name = TopologyTorture.names[Int.random(in: TopologyTorture.names.indices, using: &generator)]
        let shard = (try cluster.shard(of: name) + Int.random(in: 1...2, using: &generator)) % cluster.shards.count
        let began = HistoryClock.system.now
        let move = try cluster.beginMove(cluster.slot(of: name), to: cluster.master(ofShard: shard))
        try await pause()
        // Move either the lock alone, which leaves its token stream at the source, or both.
        try cluster.moveKeys(move, only: Bool.random(using: &generator) ? [name] : nil)
        try await pause()
        try await cluster.finishMove(move)
        moves.append((move.slot, began...HistoryClock.system.now))
        return Self.fault
    }

    /// Mostly short, and sometimes long enough for a renewal.
    private mutating func pause() async throws {
        let longest = Int.random(in: 0..<10, using: &generator) == 0 ? 1500 : 50
        let duration = Duration.milliseconds(Int.random(in: 0...longest, using: &generator))
        try await Task.sleep(for: duration)  // sleep: how long a slot's migration lasts
    }
}
