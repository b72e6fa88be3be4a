import Testing

@testable import RedisLocks

@Suite("TokenProposer")
struct TokenProposerTests {
    private let names = [try? LockName("a"), try? LockName("b")].compactMap(\.self)
    private var proposals = TokenProposer()

    @Test("Proposed tokens follow the time, and keep increasing if the time stands still, goes back or is unknown")
    mutating func time() {
        #expect(proposals.next(1, for: names, at: nil) == 1)
        #expect(proposals.next(1, for: names, at: 1000) == 1001)
        #expect(proposals.next(32, for: names, at: 1000) == 1033)
        #expect(proposals.next(1, for: names, at: 10) == 1034)
        #expect(proposals.next(1, for: names, at: 2000) == 2001)
    }

    @Test("After a wrong time far in the future, proposed tokens fall back to the lead that the restart guard covers")
    mutating func wrongTime() {
        #expect(proposals.next(1, for: names, at: 9_000_000, covered: .seconds(1)) == 9_000_001)
        #expect(proposals.next(1, for: names, at: 1000, covered: .seconds(1)) == 1_001_001)
    }

    @Test("Proposed tokens include the travel time to the nodes, estimated from the fastest recent reply")
    mutating func travel() {
        proposals.answered(after: .milliseconds(16))
        #expect(proposals.next(1, for: names, at: 1_000_000) == 1_016_001)
        proposals.answered(after: .milliseconds(1))
        #expect(proposals.next(1, for: names, at: 2_000_000) == 2_001_001)
        proposals.answered(after: .seconds(1))
        #expect(proposals.travel < .milliseconds(2), "one slow reply must barely change the estimate")
        for _ in 0..<200 { proposals.answered(after: .seconds(1)) }
        #expect(proposals.travel == .seconds(1))
    }

    @Test("A greater token from a node raises the proposals only for that lane, until the time passes that token")
    mutating func ahead() {
        let (raised, other) = ([names[0]], [names[1]])
        _ = proposals.next(1, for: names, at: 1000)
        proposals.passed(5000, raised)
        #expect(proposals.next(1, for: other, at: 1100) == 1101)
        #expect(proposals.next(2, for: raised, at: 1200) == 5002)
        #expect(proposals.next(1, for: names, at: 1300) == 5003, "a set must use the greatest of its lanes")
        #expect(proposals.next(1, for: raised, at: 9000) == 9001)
        #expect(proposals.next(1, for: raised, at: 9000) == 9002)
    }

    @Test("A lead over the time applies only to the contended lane")
    mutating func lead() {
        let (contended, other) = ([names[0]], [names[1]])
        #expect(proposals.next(1, for: contended, at: 1000, lead: .milliseconds(2)) == 3001)
        #expect(proposals.next(1, for: other, at: 1000) == 1002)
        #expect(proposals.next(1, for: contended, at: 1000) == 3002)
    }

    private func times(
        maximumTTL: Duration = .seconds(30), guarded: RedisLocks.Configuration.RestartGuard = .on
    ) throws -> LockTimes {
        var configuration = RedisLocks.Configuration()
        (configuration.ttl, configuration.maximumTTL) = (.milliseconds(200), maximumTTL)
        (configuration.driftFactor, configuration.restartGuard) = (0.01, guarded)
        return try configuration.terms(names: names, ttl: nil, nodes: 3).times
    }

    @Test("The lead grows with each round, up to half a second and no further than the restart guard covers")
    func leadByRound() throws {
        func leads(_ times: LockTimes) -> [Int64] {
            (0...4).map { TokenProposer.lead(inRound: $0, took: .milliseconds(40), times: times).milliseconds }
        }
        #expect(leads(try times()) == [0, 80, 160, 320, 500])
        #expect(leads(try times(guarded: .unsafeOff)) == [0, 80, 160, 320, 500])
        #expect(leads(try times(maximumTTL: .milliseconds(250))) == [0, 80, 160, 252, 252])
    }

    /// Returns the room for a lane that is `ahead` of the time, after a request that took 32 ms.
    private func room(ahead: Duration, refusals: Int = 2, at time: Int64? = 1000, _ times: LockTimes) -> Int64 {
        TokenProposer.room(
            after: 1000 + ahead.inMicroseconds, at: time, refusals: refusals, took: .milliseconds(32), times: times)
    }

    @Test(
        "In a lane that is ahead, proposals skip tokens from the second refusal on, but few enough for the clocks to catch up"
    )
    func room() throws {
        let times = try times()
        #expect((0...3).map { room(ahead: .seconds(1), refusals: $0, times) } == [0, 0, 8000, 16_000])
        #expect(room(ahead: .zero, times) == 0, "a lane that is not ahead needs no room, because the lead covers it")
        #expect(room(ahead: .seconds(1), at: nil, times) == 0)
    }

    @Test("The room left for rivals never moves a lane beyond what the restart guard covers")
    func roomWithinGuard() throws {
        #expect((999...1000).contains(room(ahead: .milliseconds(30_299), try times())))
        #expect(room(ahead: .seconds(32), try times()) == 0)
        #expect(
            room(ahead: .seconds(33), try times()) == 8000,
            "a lane that was already raised beyond the guard must get the full room")
        #expect(room(ahead: .seconds(32), try times(guarded: .unsafeOff)) == 8000)
    }
}
