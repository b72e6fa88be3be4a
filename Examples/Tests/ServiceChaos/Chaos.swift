import Foundation
import RedislockKit
import ReservationServiceKit
import Reservations
import TestSupport

/// Runs three service processes on one PostgreSQL and one Redis, with a rush across them for each strategy. Meanwhile
/// processes are killed and paused, and Redis loses its data or a master.
struct Chaos {
    let program: String
    let topology: ChaosRedis.Topology
    let strategies: [StrategyName]
    let seconds: Double
    let buyersPerSecond: Double

    private static let token = "operator-of-chaos"
    /// The locks of claims and of waiting lines last 5 s, so a process that is paused this long loses them.
    private static let pause: Duration = .seconds(6.5)

    private static let burst = 24

    /// Returns the problems that it finds.
    func run() async throws -> [String] {
        try await ChaosRedis.with(topology) { redis in
            // PostgreSQL need not sync to disk, because only processes are killed here and commits survive that.
            return try await PostgreSQLTestCluster.with { cluster in
                let arguments =
                    ["--store", cluster.url, "--admin-token", Self.token, "--rate", "100000"] + redis.arguments
                let processes = try (1...3).map {
                    try ServiceProcess("process \($0)", program: program, arguments: arguments)
                }
                defer { for process in processes { process.end() } }
                // Start them in turn, because the first creates the schema.
                for process in processes { try await process.start() }
                let store = try await StoreChoice.open(cluster.url)
                do {
                    let flaws = try await sell(on: processes, redis, store)
                    await store.close()
                    return flaws
                } catch {
                    await store.close()
                    throw error
                }
            }
        }
    }

    private func sell(
        on processes: [ServiceProcess], _ redis: ChaosRedis, _ store: any QueueingReservationStore
    ) async throws -> [String] {
        let backend = Backend(urls: processes.map(\.url), adminToken: Self.token)
        var flaws = try await Trade(backend: backend, store: store, mixesItems: topology != .cluster).run {
            try await rush(on: processes, redis)
        }
        flaws += try await Self.audit(store)
        flaws += try await checkBatches(store)
        for process in processes where !flaws.isEmpty {
            Console.print("\(process.name) says:\n\(process.log.suffix(4_000))")
        }
        return flaws
    }

    private func rush(on processes: [ServiceProcess], _ redis: ChaosRedis) async throws -> [String] {
        // Never closed: fault injection may outlive a failed rush, and using a closed session crashes the process.
        let http = WebClient()
        let torment = Torment(processes: processes, redis: redis, seconds: seconds, pause: Self.pause, http: http)
        let deeds = Task { try await torment.run() }
        var flaws: [String] = []
        flaws += try await withThrowingTaskGroup(of: [String].self) { group in
            for strategy in strategies {
                let plan = plan(for: strategy, at: processes.map(\.url))
                group.addTask { try await Self.outcome(of: plan, after: deeds) }
            }
            return try await group.reduce(into: []) { $0 += $1 }
        }
        let done = try await deeds.value
        Console.print(
            "deeds: " + done.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }.joined(separator: ", "))
        Console.print(
            "stale fences refused, as far as the processes live that were refused: \(await torment.staleFences())")
        return flaws + (try await isBack(processes))
    }

    private func plan(for strategy: StrategyName, at urls: [String]) -> RushPlan {
        var plan = RushPlan(urls: urls, item: "drop-\(strategy.rawValue)")
        plan.buyers = max(1, Int(seconds * buyersPerSecond))
        // Eight requests at once for each process, so that it forms batches.
        plan.burst = Self.burst
        // Fewer units than buyers, so that cancelled and expired units are sold again.
        plan.units = max(1, plan.buyers / 5)
        (plan.seconds, plan.duplicatePercent) = (seconds, 20)
        (plan.isLifecycle, plan.hold) = (true, .seconds(4))
        plan.adminToken = Self.token
        // A buyer that gets no response retries at another process, with the same key.
        plan.answerTime = .seconds(3)
        plan.patience = .seconds(90)
        return plan
    }

    /// Counts only after the last fault has been injected and all processes have recovered.
    private static func outcome(of plan: RushPlan, after deeds: Task<[String: Int], any Error>) async throws -> [String]
    {
        let result = try await Rush(plan).run(beforeCounting: { _ = try await deeds.value })
        Console.print("\(plan.item):\n\(result.table)")
        if result.isClean { return [] }
        return ["\(plan.item) is not clean"]
    }

    /// Checks that each process has recovered unaided, by making a reservation through it under each strategy.
    private func isBack(_ processes: [ServiceProcess]) async throws -> [String] {
        var flaws: [String] = []
        for process in processes {
            for strategy in strategies {
                var plan = RushPlan(url: process.url, item: "drop-\(strategy.rawValue)")
                (plan.units, plan.buyers, plan.seconds, plan.adminToken) = (1, 1, 0.1, Self.token)
                plan.patience = .seconds(60)
                let result = try await Rush(plan).run()
                if result.confirmed != 1 || !result.isClean {
                    flaws.append("\(process.name) does not sell under \(strategy.rawValue):\n\(result.table)")
                }
            }
        }
        return flaws
    }

    /// Checks that group commit was used. The holds of one batch have the same creation time.
    private func checkBatches(_ store: any ReservationStore) async throws -> [String] {
        let items = strategies.filter { $0 != .queued }.map { "drop-\($0.rawValue)" }
        let orders = try ReservationService(store: store).orders
        var batches = 0
        for item in items {
            let holds = try await orders.find(ReservationQuery(item: item), limit: 1_000).reservations
            batches += Dictionary(grouping: holds, by: \.createdAt).values.count { $0.count > 1 }
        }
        Console.print("batches among the latest holds: \(batches)")
        let isCrowd = !items.isEmpty && seconds * buyersPerSecond >= Double(4 * Self.burst)
        return isCrowd && batches == 0 ? ["no holds were committed together"] : []
    }

    private static func audit(_ store: any QueueingReservationStore) async throws -> [String] {
        let report = try await store.audit(grace: .seconds(30))
        var flaws = report.allFindings.map { "\($0.rule): \($0.detail)" }
        Console.print("audit: \(report.buckets) buckets, \(report.reservations) reservations, \(flaws.count) findings")
        for partition in try await store.lag().indices {
            let waiting = try await store.waiting(in: partition, after: 0, through: .max, longerThan: .zero, limit: 10)
            if !waiting.isEmpty { flaws.append("\(waiting.count) requests wait in line \(partition) still") }
        }
        return flaws
    }
}
