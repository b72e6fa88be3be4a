import Reactor
import RedisLocks
import RedisLocksTesting
import Testing

/// Tests the scripts' behaviour over time. The conformance suite omits that, because it would have to wait for a real
/// server.
@Suite("The in-memory Redis")
struct InMemoryRedisTests {
    private let name: LockName
    private let other: LockName
    private var generator = SystemEntropy()
    private var redis = InMemoryRedis(runID: Array(String(repeating: "1", count: 40).utf8))
    private let start = WallTime(microseconds: 1_800_000_000_000_000)

    init() throws {
        name = try LockName("a")
        other = try LockName("b")
    }

    private func later(_ milliseconds: Int64) -> WallTime {
        WallTime(microseconds: start.microseconds + milliseconds * 1000)
    }

    /// - Parameter top: the greatest proposed token. By default, it follows the clock.
    private mutating func acquire(
        _ names: [LockName], _ owner: OwnerID, top: Int64? = nil, guardTime: Int64 = 0, isDurable: Bool = false,
        at now: WallTime
    ) -> NodeResponse {
        let request = AcquireRequest(
            names: names, owner: owner, ttl: 10_000, top: top ?? now.microseconds + 1,
            restartRule: guardTime > 0 ? .quarantine(guardTime) : .off,
            isDurable: isDurable)
        return redis.execute(.acquire(request), at: now)
    }

    @Test("A key lives through its last millisecond, and no longer")
    mutating func expiry() {
        let (mine, theirs) = (OwnerID(using: &generator), OwnerID(using: &generator))
        #expect(acquire([name], mine, at: start) == .reply(.granted(top: start.microseconds + 1)))
        #expect(acquire([name], theirs, at: later(10_000)) == .reply(.held(remaining: 0)))
        #expect(acquire([name], theirs, at: later(10_001)) == .reply(.granted(top: later(10_001).microseconds + 1)))
        #expect(redis.keys(at: later(30_000)).count == 1, "the tokens must outlive the lock")
    }

    @Test("A repeated acquire by the same owner restarts the ttl, and needs a greater token to be granted")
    mutating func retry() {
        let owner = OwnerID(using: &generator)
        let top = start.microseconds + 1
        #expect(acquire([name], owner, at: start) == .reply(.granted(top: top)))
        #expect(acquire([name], owner, top: top, at: later(9_000)) == .reply(.passed(top: top)))
        #expect(redis.entry(name.bytes, at: later(19_000)) != nil)
        #expect(acquire([name], owner, top: top + 1, at: later(9_000)) == .reply(.granted(top: top + 1)))
    }

    @Test("A set's token must be greater than the earlier tokens of all its names")
    mutating func sets() {
        let owner = OwnerID(using: &generator)
        let top = start.microseconds + 50
        #expect(acquire([name], owner, top: top, at: start) == .reply(.granted(top: top)))
        #expect(acquire([name, other], owner, top: top, at: start) == .reply(.passed(top: top)))
        #expect(acquire([other], owner, top: top, at: start) == .reply(.granted(top: top)))
    }

    @Test(
        "With the restart guard on, a new, flushed or restarted node is quarantined, unless it restarted with durable data"
    )
    mutating func quarantine() {
        let owner = OwnerID(using: &generator)
        #expect(acquire([name], owner, guardTime: 5_000, at: start) == .reply(.quarantined(remaining: 5_000)))
        #expect(acquire([name], owner, guardTime: 5_000, at: later(4_999)) == .reply(.quarantined(remaining: 1)))
        let granted = acquire([name], owner, guardTime: 5_000, at: later(5_000))
        #expect(granted == .reply(.granted(top: later(5_000).microseconds + 1)))

        redis.runID = Array(String(repeating: "2", count: 40).utf8)
        let kept = acquire(
            [name], owner, top: later(5_000).microseconds, guardTime: 5_000, isDurable: true, at: later(5_500))
        #expect(
            kept == .reply(.passed(top: later(5_000).microseconds + 1)),
            "a durable node must keep its tokens and skip the quarantine")
        redis.runID = Array(String(repeating: "3", count: 40).utf8)
        let volatile = acquire([name], owner, guardTime: 5_000, at: later(6_000))
        #expect(volatile == .reply(.quarantined(remaining: 5_000)))
        redis.flush()
        #expect(acquire([name], owner, guardTime: 5_000, at: later(12_000)) == .reply(.quarantined(remaining: 5_000)))
    }

    @Test(
        "A node without tokens accepts only tokens ahead of its clock, or, after a quarantine, less than a second behind it"
    )
    mutating func forgotten() {
        let owner = OwnerID(using: &generator)
        let (now, behind) = (start.microseconds, start.microseconds - 999_999)
        #expect(acquire([name], owner, top: now, at: start) == .reply(.passed(top: now)))
        redis.flush()
        #expect(
            acquire([name], owner, top: behind, guardTime: 5_000, at: later(-5_000))
                == .reply(.quarantined(remaining: 5_000)))
        #expect(
            acquire([name], owner, top: behind - 1, guardTime: 5_000, at: start) == .reply(.passed(top: behind - 1)))
        #expect(acquire([name], owner, top: behind, guardTime: 5_000, at: start) == .reply(.granted(top: behind)))
    }

    @Test("An acquire fails without writing the lock when the tokens are exhausted")
    mutating func exhausted() {
        let owner = OwnerID(using: &generator)
        let exhausted = acquire([name], owner, top: 9_007_199_254_740_991, at: start)
        #expect(exhausted == .failure(NodeFailure(.permanent, .refused("EXHAUSTED fencing tokens"))))
        #expect(redis.entry(name.bytes, at: start) == nil)
    }
}
