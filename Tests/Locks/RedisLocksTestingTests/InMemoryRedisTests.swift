import RedisLocks
import RedisLocksTesting
import Testing

/// The scripts' behaviour over time, which the conformance suite leaves out: there is no waiting for a real server here.
@Suite("The in-memory Redis")
struct InMemoryRedisTests {
    private let name: LockName
    private let other: LockName
    private var generator = SystemRandomNumberGenerator()
    private var redis = InMemoryRedis(runID: Array(String(repeating: "1", count: 40).utf8))
    private let start = WallTime(microseconds: 1_800_000_000_000_000)

    init() throws {
        name = try LockName("a")
        other = try LockName("b")
    }

    private func later(_ milliseconds: Int64) -> WallTime {
        WallTime(microseconds: start.microseconds + milliseconds * 1000)
    }

    /// - Parameter top: the last token that is proposed; the clock's by default.
    private mutating func acquire(
        _ names: [LockName], _ owner: OwnerID, top: Int64? = nil, guardTime: Int64 = 0, isDurable: Bool = false,
        at now: WallTime
    ) -> NodeResponse {
        let request = AcquireRequest(
            names: names, owner: owner, ttl: 10_000, top: top ?? now.microseconds + 1, guardTime: guardTime,
            isDurable: isDurable)
        return redis.execute(.acquire(request), at: now)
    }

    @Test("A key lives through its last millisecond, and no longer")
    mutating func expiry() {
        let (mine, theirs) = (OwnerID(using: &generator), OwnerID(using: &generator))
        #expect(acquire([name], mine, at: start) == .reply(.granted(top: start.microseconds + 1)))
        #expect(acquire([name], theirs, at: later(10_000)) == .reply(.held(remaining: 0)))
        #expect(acquire([name], theirs, at: later(10_001)) == .reply(.granted(top: later(10_001).microseconds + 1)))
        #expect(redis.keys(at: later(30_000)).count == 1, "the tokens outlive the lock")
    }

    @Test("Who asks again has the names for the whole ttl again, and needs a later token")
    mutating func retry() {
        let owner = OwnerID(using: &generator)
        let top = start.microseconds + 1
        #expect(acquire([name], owner, at: start) == .reply(.granted(top: top)))
        #expect(acquire([name], owner, top: top, at: later(9_000)) == .reply(.passed(top: top)))
        #expect(redis.entry(name.bytes, at: later(19_000)) != nil)
        #expect(acquire([name], owner, top: top + 1, at: later(9_000)) == .reply(.granted(top: top + 1)))
    }

    @Test("The token of a set is greater than all that any of its names has had")
    mutating func sets() {
        let owner = OwnerID(using: &generator)
        let top = start.microseconds + 50
        #expect(acquire([name], owner, top: top, at: start) == .reply(.granted(top: top)))
        #expect(acquire([name, other], owner, top: top, at: start) == .reply(.passed(top: top)))
        #expect(acquire([other], owner, top: top, at: start) == .reply(.granted(top: top)))
    }

    @Test("With the guard on, a node that is new, was emptied or has a new process does not vote for a while")
    mutating func quarantine() {
        let owner = OwnerID(using: &generator)
        #expect(acquire([name], owner, guardTime: 5_000, at: start) == .reply(.quarantined(remaining: 5_000)))
        #expect(acquire([name], owner, guardTime: 5_000, at: later(4_999)) == .reply(.quarantined(remaining: 1)))
        let granted = acquire([name], owner, guardTime: 5_000, at: later(5_000))
        #expect(granted == .reply(.granted(top: later(5_000).microseconds + 1)))

        redis.runID = Array(String(repeating: "2", count: 40).utf8)
        let kept = acquire(
            [name], owner, top: later(5_000).microseconds, guardTime: 5_000, isDurable: true, at: later(5_500))
        #expect(kept == .reply(.passed(top: later(5_000).microseconds + 1)), "it has kept what it knew")
        redis.runID = Array(String(repeating: "3", count: 40).utf8)
        let volatile = acquire([name], owner, guardTime: 5_000, at: later(6_000))
        #expect(volatile == .reply(.quarantined(remaining: 5_000)))
        redis.flush()
        #expect(acquire([name], owner, guardTime: 5_000, at: later(12_000)) == .reply(.quarantined(remaining: 5_000)))
    }

    @Test(
        "A node that has forgotten its tokens accepts those after its clock, and after a quarantine those of the last second, too"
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

    @Test("Tokens that are used up end in an error, and nothing is written")
    mutating func exhausted() {
        let owner = OwnerID(using: &generator)
        let exhausted = acquire([name], owner, top: 9_007_199_254_740_991, at: start)
        #expect(exhausted == .failure(NodeFailure(.permanent, .refused("EXHAUSTED fencing tokens"))))
        #expect(redis.entry(name.bytes, at: start) == nil)
    }
}
