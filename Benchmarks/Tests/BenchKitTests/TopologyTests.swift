import TestSupport
import Testing

@testable import BenchKit

@Suite(.timeLimit(.minutes(5))) struct TopologyTests {
    @Test func `a Cluster, the guard and a promotion are measured behind the relay`() async throws {
        let options = RunOptions(rounds: 1, seconds: 0.1, isQuick: true)
        let context = Context(options: options, servers: try .given([]), progress: Progress(workloads: 1))
        let distance = Deployment.Distance(
            delay: .microseconds(300), relay: try SupervisedProcess.sibling("redis-locks-bench"))
        let workload = TopologyWorkload(context: context, distance: distance)

        let cluster = try await workload.cluster()
        #expect(cluster.map(\.nodes) == [1, 3, 1, 3] && cluster.map(\.workers) == [1, 1, 64, 64])
        let shares = (1...3).compactMap { cluster.last?.extra["shard_\($0)_share"] }
        #expect(shares.count == 3 && abs(shares.reduce(0, +) - 1) < 0.001)

        let guarded = try await workload.failoverGuard()
        #expect(guarded.map { $0.extra["replica_round_trip_us"] != nil } == [false, true, false, false])
        #expect((cluster + guarded).compactMap(\.firstError) == [])

        let promotion = try await Promotion(isCluster: false, mustPause: true).measure(context, at: distance)
        #expect(promotion.extra["first_grant_ms"] != nil)
    }
}
