import CRawRedis
import RedisLocks

/// Measures the cost of a Cluster and of the failover guard, by running `withLock` with and without each in the same
/// rounds.
struct TopologyWorkload {
    static let name = "topologies"

    static let workload = Workload(
        name: name, title: "Cluster, failover guard and promotions", nodes: 1, isDefault: false, isPrivateOnly: true,
        delays: [.microseconds(300)]
    ) { context in
        let distance = Deployment.Distance(delay: context.servers.delay)
        let own = TopologyWorkload(context: context, distance: distance)
        var rows = try await own.cluster() + own.failoverGuard()
        for promotion in Promotion.all { rows.append(try await promotion.measure(context, at: distance)) }
        return Outcome(rows: rows)
    }

    let context: Context
    let distance: Deployment.Distance

    private typealias Side = (name: String, locks: RedisLocks, deployment: Deployment)

    /// This many arbitrary names spread evenly over the shards.
    private static let names = (0..<1024).map { "\(Context.mark):\(name):\($0)" }

    func cluster() async throws -> [ResultRow] {
        try await Deployment.with(.node, at: distance) { node in
            try await Deployment.with(.cluster(replicas: 0), at: distance) { cluster in
                try await node.withClient(.unsafeOff) { lone in
                    try await cluster.withClient(.unsafeOff) { sharded in
                        try await compare(
                            [("one node", lone, node), ("Cluster", sharded, cluster)], as: "ratio_to_one_node")
                    }
                }
            }
        }
    }

    func failoverGuard() async throws -> [ResultRow] {
        try await Deployment.with(.replicated, at: distance) { group in
            try await group.withClient(.unsafeOff) { unguarded in
                try await group.withClient(.on(replicas: 2)) { guarded in
                    try await compare(
                        [("no guard", unguarded, group), ("guard", guarded, group)], as: "ratio_to_no_guard")
                }
            }
        }
    }

    /// The rows of the second side get their ratio to the first side.
    private func compare(_ sides: [Side], as ratio: String) async throws -> [ResultRow] {
        // Warm up: in a Cluster, the first lock of a name creates its token stream.
        for side in sides where !context.options.isQuick {
            for name in Self.names { try await side.locks.withLock(name) { _ in } }
        }
        return try await compare(sides, workers: 1, as: ratio) + compare(sides, workers: 64, as: ratio)
    }

    private func compare(_ sides: [Side], workers: Int, as ratio: String) async throws -> [ResultRow] {
        let contenders: [any Contender] = sides.map { side in
            LibraryContender(
                "\(side.name), \(Figure.count(workers, "task"))", OpenedLibrary(locks: side.locks, commands: []),
                workers: workers, ttl: Context.ttl
            ) { worker, turn in Self.names[(turn * workers + worker) % Self.names.count] }
        }
        let replica = workers == 1 ? sides[1].deployment.shards[0].dropFirst().first : nil
        let ping = try replica.map { [try Ping(sides[1].deployment.address(of: $0))] } ?? []
        // Watchers would sum all servers, including those of the idle side.
        var rounds = Rounds(
            rounds: context.options.rounds, seconds: context.options.seconds, watchers: [], countsReads: false)
        if workers == 1 { rounds = rounds.inShortTurns() }
        let samples = try await rounds.run(contenders + ping) { context.progress.step(Self.name, $0) }

        var work = try sides.map { try ServerWork($0.deployment) }
        for _ in 0..<rounds.rounds {
            for side in sides.indices { try await work[side].count(contenders[side], for: rounds.seconds / 4) }
        }
        var rows = sides.indices.map { side in
            work[side].added(
                to: .of(
                    contenders[side], in: Self.name, nodes: sides[side].deployment.shards.joined().count,
                    workers: workers, samples: samples[side], raw: nil, plain: nil))
        }
        rows[1].set(ratio, to: Spread.ratio(of: samples[1].map(\.perSecond), to: samples[0].map(\.perSecond)))
        if replica != nil {
            let times = samples.map { $0.map { 1e6 / $0.perSecond } }
            let added = zip(times[1], times[0]).map { $0 - $1 }
            rows[1].set("added_us", to: Spread(added))
            rows[1].set("replica_round_trip_us", to: Spread(times[2]))
            rows[1].set("added_round_trips", to: Spread.ratio(of: added, to: times[2]))
        }
        return rows
    }
}

/// Measures the round trip to a server. It takes turns with the locks, because it varies with the machine's speed.
private final class Ping: Contender {
    let name = "PING"
    let verbs: Set<String> = ["ping"]
    private let connection: RawConnection

    init(_ address: String) throws {
        connection = try RawConnection(Endpoint("redis://\(address)"))
    }

    func run(seconds: Double) async throws -> Sample {
        try await onThread { [connection] in
            var sample = Sample()
            let start = raw_now_ns()
            while sample.seconds < seconds {
                try connection.query(["PING"])
                sample.operations += 1
                sample.seconds = Double(raw_now_ns() - start) / 1e9
            }
            return sample
        }
    }
}
