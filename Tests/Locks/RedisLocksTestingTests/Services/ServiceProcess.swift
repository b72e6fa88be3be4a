import Foundation
import Metrics
import MetricsTestKit
import Reactor
import RedisLocks
import RedisLocksTesting
import ServiceLifecycle

/// A client and its services on the test bed, with metrics of their own. It can be stopped in each way that a process can.
final class ServiceProcess: Sendable {
    /// A connection that a crash cuts, so that the process releases nothing.
    private final class Link: LockNode {
        let node: any LockNode
        let time: ManualTime
        let isCut: ManualTime.End
        let mayKeepAccount: Bool
        var onEvent: ((NodeEvent) -> Void)?
        var label: String { node.label }
        var isDurable: Bool { false }

        init(
            _ node: any LockNode, _ time: ManualTime, _ isCut: ManualTime.End,
            _ mayKeepAccount: Bool
        ) {
            self.node = node
            self.time = time
            self.isCut = isCut
            self.mayKeepAccount = mayKeepAccount
        }

        func send(
            _ request: NodeRequest, deadline: Instant, completion: @escaping (NodeResponse, ClockReading?) -> Void
        ) {
            let isForbidden = if case .account = request { !mayKeepAccount } else { false }
            guard isCut.isReached || isForbidden else {
                return node.send(request, deadline: deadline, completion: completion)
            }
            _ = time.schedule(at: time.now) { completion(.failure(NodeFailure(.permanent, .refused("NOPERM"))), nil) }
        }

        func close(deadline: Instant, completion: @escaping () -> Void) {
            node.close(deadline: deadline, completion: completion)
        }
    }

    @TaskLocal private static var isCut: ManualTime.End?
    /// Whether the current task belongs to a process that has crashed, and so can say nothing.
    static var hasCrashed: Bool { isCut?.isReached == true }

    let locks: RedisLocks
    let group: ServiceGroup
    let task: Task<Void, any Error>
    private let metrics = TestMetrics()
    private let isCut = ManualTime.End()

    init(
        _ test: ServiceBed, mayKeepAccount: Bool = true,
        services: (RedisLocks) throws -> [any Service]
    ) throws {
        locks = try test.bed.makeClient { [isCut] runtime in
            runtime.makeNodes = { [make = runtime.makeNodes] in
                make().map { Link($0, test.bed.time, isCut, mayKeepAccount) }
            }
        }
        group = test.group(try services(locks))
        task = withMetricsFactory(metrics) { [group, isCut] in
            Self.$isCut.withValue(isCut) { Task(executorPreference: test.bed.executor) { try await group.run() } }
        }
    }

    deinit { task.cancel() }

    /// The gauge of its only job.
    var failing: Double? { metrics.recorders.first { $0.label == "redis_locks_job_failing" }?.lastValue }
    var failedRecently: Double? { metrics.recorders.first { $0.label == "redis_locks_job_failed_recently" }?.lastValue }
    var missedRuns: Int64? { metrics.counters.first { $0.label == "redis_locks_missed_runs_total" }?.totalValue }

    func crash() {
        isCut.reach()
        task.cancel()
    }
}
