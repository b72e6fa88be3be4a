import Foundation
import RedisLocks
import RedisLocksTesting
import ServiceLifecycle
import Synchronization
import TestSupport
import Testing

@Suite("Three processes that run a leader and a job through faults", .timeLimit(.minutes(5)))
struct ServiceFleetTests {
    private enum Event: CaseIterable {
        case restart, outage, suspension, crash, clockAhead, clockBehind, deployment, lostResponses
    }

    private final class History: Sendable {
        let leases = Mutex<[Lease]>([])
        let succeeded = Mutex<[Date]>([])

        /// Checks that no earlier holder is still at work.
        func begin(_ lease: Lease) {
            leases.withLock { leases in
                if let last = leases.last(where: { $0.name == lease.name }) {
                    #expect(!last.isValid && last.fencingToken < lease.fencingToken)
                }
                leases.append(lease)
            }
        }
    }

    private func process(_ test: ServiceBed, _ history: History, _ guarantee: RunGuarantee) throws -> ServiceProcess {
        try ServiceProcess(test) { locks in
            let leader = try locks.leaderService("leader") { lease in
                history.begin(lease)
                try await cancellingAtGracefulShutdown { try await test.work(for: 70) }
                throw ServiceBed.Trouble()
            }
            let job = try locks.jobService(
                "job", schedule: .every(.seconds(120)), guarantee: guarantee, maximumHold: .seconds(15)
            ) { lease, scheduled in
                history.begin(lease)
                test.note(scheduled)
                let number = test.started.count
                try await test.work(for: number % 5 == 0 ? 1000 : 4)
                if number % 7 == 0 { throw ServiceBed.Trouble() }
                history.succeeded.withLock { $0.append(scheduled) }
            }
            return [leader, job]
        }
    }

    @Test(
        "Every occurrence runs, none runs twice under atMostOnce, and there is one leader", arguments: [1, 3],
        [RunGuarantee.atMostOnce, .untilDone])
    func fleet(nodes: Int, guarantee: RunGuarantee) async throws {
        try await ServiceBed.with(nodes: nodes) {
            $0.maximumTTL = .seconds(10)
            $0.restartGuard = .on
        } test: { bed, test in
            let history = History()
            let start = bed.now
            var fleet = try (0..<3).map { _ in try process(test, history, guarantee) }
            // Each event comes once before the scheduled time, and once during the run.
            let rounds = [-1, 2].flatMap { offset in Event.allCases.map { ($0, offset) } }
            for (round, (event, offset)) in zip(1..., rounds) {
                await bed.advance(to: start + .seconds(round * 120 + offset))
                try await cause(event, in: &fleet, on: bed) { try process(test, history, guarantee) }
                await bed.advance(to: start + .seconds(round * 120 + 115))
                #expect(
                    history.leases.withLock { $0.last { $0.name == "leader" } }?.deadline ?? start > bed.now,
                    "after \(event)")
            }
            if guarantee == .atMostOnce {
                #expect(test.started == (0...rounds.count).map { $0 * 2 })
            } else {
                #expect(history.succeeded.withLock { Set($0).count } == rounds.count + 1)
            }
        }
    }

    private func cause(
        _ event: Event, in fleet: inout [ServiceProcess], on bed: LockTestBed, start: () throws -> ServiceProcess
    )
        async throws
    {
        switch event {
        case .restart: for node in bed.nodes { node.restart() }
        case .outage, .lostResponses:
            for node in bed.nodes {
                event == .outage ? node.inject(.unreachable) : node.inject(.applyThenLoseReply, into: [.inspect])
            }
            await bed.advance(by: .seconds(35))
            for node in bed.nodes { node.heal() }
        case .suspension: await bed.standStill(for: .seconds(35))
        case .crash:
            for process in fleet { process.crash() }
            fleet = try fleet.map { _ in try start() }
        case .clockAhead, .clockBehind:
            let step = Duration.seconds(event == .clockAhead ? 7200 : -300)
            for process in fleet.prefix(2) { bed.stepClock(of: process.locks, by: step) }
            await bed.advance(by: .seconds(35))
            for process in fleet.prefix(2) { bed.stepClock(of: process.locks, by: .zero - step) }
        case .deployment:
            let old = fleet
            for index in fleet.indices {
                await fleet[index].group.triggerGracefulShutdown()
                fleet[index] = try start()
                await bed.advance(by: .seconds(1))
            }
            await bed.advance(by: .seconds(20))
            for process in old { try await process.task.value }
        }
    }
}
