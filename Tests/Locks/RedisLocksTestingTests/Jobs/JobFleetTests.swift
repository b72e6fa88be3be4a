import RedisLocks
import RedisLocksTesting
import ServiceLifecycle
import Synchronization
import TestSupport
import Testing

@Suite("A job's account in a fleet with random faults", .timeLimit(.minutes(5)))
struct JobFleetTests {
    private enum Event: CaseIterable {
        case crashOfOne, crashOfAll, cancellation, deployment, outage, lostResponses, nothing
    }

    private final class History: Sendable {
        let succeeded = Mutex<Set<Int>>([])
        let generator: Mutex<SeededGenerator>

        init(seed: UInt64) { generator = Mutex(SeededGenerator(seed: seed)) }

        func choose<Value: Sendable>(_ values: [Value]) -> Value {
            values[generator.withLock { Int.random(in: values.indices, using: &$0) }]
        }
    }

    /// Without faults of Redis, no write is lost, so no report may be needless.
    @Test(
        "When a run starts, each earlier occurrence has succeeded or has been reported",
        arguments: 0..<4 as Range<UInt64>,
        [RunGuarantee.atMostOnce, .untilDone])
    func accounted(seed: UInt64, guarantee: RunGuarantee) async throws {
        let isRedisHealthy = seed % 3 == 0
        let events = Event.allCases.filter { !isRedisHealthy || ![.outage, .lostResponses].contains($0) }
        try await ServiceBed.with(nodes: seed % 2 == 0 ? 1 : 3) { bed, test in
            let history = History(seed: seed)
            var fleet = [try start(test, history, guarantee)]
            var stopping: [ServiceProcess] = []
            for _ in 0..<14 {
                await bed.advance(by: .seconds(history.choose([1, 7, 30, 59, 60, 130])))
                switch history.choose(events) {
                case .crashOfOne: fleet.removeFirst().crash()
                case .crashOfAll:
                    for process in fleet + stopping { process.crash() }
                    fleet = []
                case .cancellation: fleet.removeFirst().task.cancel()
                case .deployment:
                    for process in fleet { await process.group.triggerGracefulShutdown() }
                    stopping += fleet
                    fleet = []
                case .outage: for node in bed.nodes { node.inject(.unreachable) }
                case .lostResponses: for node in bed.nodes { node.inject(.applyThenLoseReply, into: [.inspect]) }
                case .nothing: break
                }
                await bed.advance(by: .seconds(history.choose([0, 20, 200])))
                for node in bed.nodes { node.heal() }
                fleet += try (0..<max(history.choose([1, 3]) - fleet.count, 0)).map { _ in
                    try start(test, history, guarantee)
                }
            }
            let succeeded = history.succeeded.withLock { $0 }
            #expect(!succeeded.isEmpty && !test.reported.isEmpty)
            #expect(!isRedisHealthy || succeeded.isDisjoint(with: test.reported))
        }
    }

    private func start(_ test: ServiceBed, _ history: History, _ guarantee: RunGuarantee) throws -> ServiceProcess {
        try ServiceProcess(test) { locks in
            let job = try locks.jobService(
                "job", schedule: .every(.seconds(60)), guarantee: guarantee, startingDeadline: .seconds(40),
                maximumHold: .seconds(150)
            ) { _, scheduled in
                test.note(scheduled)
                let minute = test.started.last ?? 0
                let accounted = history.succeeded.withLock { $0 }.union(test.reported)
                #expect(Set(0..<minute).subtracting(accounted) == [], "at minute \(minute)")
                try await test.work(for: history.choose([1, 1, 1, 15, 15, 50, 110, 1000]))
                if history.choose([true, false, false, false]) { throw ServiceBed.Trouble() }
                if guarantee == .untilDone, Task.isShuttingDownGracefully { return }
                history.succeeded.withLock { _ = $0.insert(minute) }
            }
            return [job]
        }
    }
}
