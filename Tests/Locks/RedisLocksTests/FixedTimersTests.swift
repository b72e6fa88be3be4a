import Hiredis
import Reactor
import RedisLocksTesting
import Testing

@testable import RedisLocks

/// Tests on real servers lengthen these timers, so their defaults are checked here.
@Suite("The defaults of the fixed timers", .timeLimit(.minutes(5)))
struct FixedTimersTests {
    @Test(
        "A WAIT takes two thirds of a write's time, and at most a second",
        arguments: [(300, 200), (1_200, 800), (1_800, 1_000), (60_000, 1_000)])
    func replicaWait(writeTime: Int, wait: Int) throws {
        let rules: TermRules = try #require(TermRules(RedisLocks.Configuration(), isDiscovered: true))
        let time = InlineTime()
        let master = LonelyMaster(time)
        let confirmer = Confirmer(
            master, needed: rules.confirmations, longestWait: rules.longestReplicaWait, timers: time, turns: time)
        var failureTimes: [Duration] = []
        confirmer.confirm(
            by: time.now + .milliseconds(writeTime),
            { answer in time.afterIteration { answer(.reply(.extended)) } },
            completion: { response in if response.failure != nil { failureTimes.append(time.elapsed) } })
        time.advance(by: .seconds(120))
        #expect(failureTimes == [Duration.milliseconds(wait)])
    }

    @Test(
        "A server is asked about its replicas every second, or every five seconds if it has had none",
        arguments: [(1, Array(1...10)), (0, [5, 10])])
    func replicaChecks(replicas: Int, seconds: [Int]) {
        let checks: [Duration] = checkTimes(replicasAtHandshake: replicas, later: replicas)
        #expect(checks == seconds.map { Duration.seconds($0) })
    }

    @Test("A server that gets its first replica is asked every second from then on")
    func firstReplica() {
        let checks: [Duration] = checkTimes(replicasAtHandshake: 0, later: 1)
        #expect(checks == (5...10).map { (second: Int) in Duration.seconds(second) })
    }

    @Test(
        "A connection may leave an abandoned request unanswered for four times its timeout, and at most two seconds",
        arguments: [(100, 400), (600, 2_000), (60_000, 2_000)])
    func stallBound(timeout: Int, silence: Int) throws {
        // The factory opens no connection.
        let factory = try NodeFactory(
            .node("redis://127.0.0.1:1"), configuration: RedisLocks.Configuration())
        let longest: Duration = factory.connection.longestSilence(toRequestWith: .milliseconds(timeout))
        #expect(longest == .milliseconds(silence))
    }

    @Test("A shutdown waits one second for a request that gets no response")
    func closing() async throws {
        var configuration = RedisLocks.Configuration()
        // The request must not time out first.
        configuration.connectTimeout = .seconds(30)
        try await LockTestBed.with(configuration: configuration) { bed in
            bed.nodes[0].inject(.hang, into: [.inspect])
            async let status: LockStatus? = try? bed.locks.status(of: "job")
            await bed.nodes[0].waitForRequests(.inspect)
            let start: ContinuousClock.Instant = bed.now
            try await bed.advanceUntilDone { await bed.locks.shutdown() }
            #expect(bed.now - start == .seconds(1))
            _ = await status
        }
    }

    /// A connection takes its time from a real reactor, so only the values can be checked here. `RefusalTests`,
    /// `PromotionTests` and `WaitingTests` check what happens when such a timer fires.
    @Test("The timers of a real connection have their defaults unless a test lengthens them")
    func connectionTimers() {
        let timers = RedisLocks.Configuration().fixedTimers
        #expect(timers.roleCheckInterval == .seconds(5))
        #expect(timers.evictionCheckInterval == .seconds(5))
        #expect(timers.notificationTimeout == .seconds(2))
        #expect(timers.replicaWaitMargin == .milliseconds(500))
        // A longer check would delay the replacement of a silent connection.
        #expect(timers.checkTimeout == timers.stallBound / 4)
    }

    /// Returns when a server is asked about its replicas during the first ten seconds of a connection.
    private func checkTimes(replicasAtHandshake: Int, later: Int) -> [Duration] {
        let time = InlineTime()
        let primary = SteadyPrimary(time, replicasAtHandshake: replicasAtHandshake, later: later)
        let watch = ReplicaWatch(
            primary, fixedTimers: RedisLocks.Configuration().fixedTimers, timers: time)
        watch.start()
        time.advance(by: .seconds(10))
        watch.stop()
        return primary.checkTimes
    }
}

/// Virtual time that runs its timers and jobs on the caller's thread. Guard: only one synchronous test uses it.
private final class InlineTime: TimerScheduler, JobScheduler, @unchecked Sendable {
    private let start: Instant = .now
    private var timers: TimerHeap = TimerHeap()
    private(set) var elapsed: Duration = .zero

    var now: Instant { start + elapsed }

    func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> TimerID {
        timers.schedule(at: deadline, action)
    }

    func cancel(_ timer: TimerID) { _ = timers.cancel(timer) }
    func execute(_ work: @escaping @Sendable () -> Void) { afterIteration(work) }
    func afterIteration(_ action: @escaping () -> Void) { _ = schedule(at: now, action) }

    func advance(by duration: Duration) {
        let end: Instant = now + duration
        while let next = timers.nextDeadline(), next <= end {
            elapsed = next - start
            timers.popDue(at: next)?.run()
        }
        elapsed = end - start
    }
}

/// A master whose replicas confirm nothing, so that each `WAIT` lasts until its timeout.
private final class LonelyMaster: ReplicatedMaster {
    let connectionNumber: UInt64 = 1
    private let time: InlineTime

    init(_ time: InlineTime) { self.time = time }

    func waitForReplicas(_ count: Int, timeout: Duration, completion: @escaping (Result<Int, NodeFailure>) -> Void) {
        _ = time.schedule(at: time.now + timeout) { completion(.success(0)) }
    }

    func writeProbe(deadline: Instant, completion: @escaping (NodeResponse) -> Void) {}
    func readMaster(deadline: Instant, completion: @escaping (Result<MasterReading, NodeFailure>) -> Void) {}
    func readReplica(at address: RedisURL.Endpoint, completion: @escaping (ReplicaReading?) -> Void) {}
    func record(_ term: Term, deadline: Instant, completion: @escaping (Result<Term?, NodeFailure>) -> Void) {}
    func suspect() {}
}

/// A server that stays the primary, and records when it is asked about its replicas.
private final class SteadyPrimary: WatchedPrimary {
    let process: ServerProcess? = ServerProcess(.init(runID: "own", promotion: ""), uptime: nil, at: .now)
    let replicationAtHandshake: ReplicationReading?
    private(set) var checkTimes: [Duration] = []
    private let laterReading: ReplicationReading
    private let time: InlineTime

    init(_ time: InlineTime, replicasAtHandshake: Int, later: Int) {
        self.time = time
        replicationAtHandshake = Self.reading(replicas: replicasAtHandshake)
        laterReading = Self.reading(replicas: later)
    }

    private static func reading(replicas: Int) -> ReplicationReading {
        ReplicationReading(isMaster: true, promotion: "", hasBacklog: replicas > 0, healthyReplicas: replicas)
    }

    func readReplication(completion: @escaping (ReplicationReading?) -> Void) {
        checkTimes.append(time.elapsed)
        completion(laterReading)
    }

    func identifyAddress(completion: @escaping (String?) -> Void) { completion(nil) }
    func leave(because reason: String) {}
}
