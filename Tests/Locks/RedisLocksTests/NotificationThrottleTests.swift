import Reactor
import Testing

@testable import RedisLocks

@Suite("NotificationThrottle")
struct NotificationThrottleTests {
    let start = Instant.now

    @Test("While a lock's expiry stays the same, retries slow down to one per second")
    func rarer() {
        var looks = NotificationThrottle()
        var now = start
        var made = 0
        while now < start + .seconds(60) {
            looks.refused(until: start + .seconds(100) + .milliseconds(made % 3), at: now)
            made += 1
            now = max(now + .microseconds(100), looks.earliest(at: now, isOneHolder: true) ?? now)
        }
        #expect((90...110).contains(made))
        looks.refused(until: start + .seconds(160), at: now)
        #expect(
            looks.earliest(at: now, isOneHolder: true) == nil,
            "a new expiry means a renewal or a new holder, so it must end the throttling")
    }

    @Test("Slow answers are not taken for a new holder, and real changes of the holder are still noticed")
    func slowAnswers() {
        var (same, others) = (NotificationThrottle(), NotificationThrottle())
        for look in 0..<200 {
            let now = start + .milliseconds(60) * look
            let latency = Duration.milliseconds(look % 3 * 20)
            same.refused(until: start + .seconds(100) + latency, at: now, after: latency)
            others.refused(until: now + .seconds(10) + latency, at: now, after: latency)
            if look > 50 { #expect(same.earliest(at: now, isOneHolder: true) != nil) }
            #expect(others.earliest(at: now, isOneHolder: true) == nil)
        }
    }

    @Test("With several names or nodes, the delay stays short, as some of them may have changed")
    func several() throws {
        var looks = NotificationThrottle()
        for _ in 0..<100 { looks.refused(until: start + .seconds(100), at: start) }
        let earliest = try #require(looks.earliest(at: start, isOneHolder: false))
        #expect(earliest <= start + .milliseconds(50))
    }

    @Test("Retries are not throttled for quickly changing holders or for locks without an expiry")
    func changes() {
        var (quick, endless) = (NotificationThrottle(), NotificationThrottle())
        for look in 0..<10_000 {
            let now = start + .microseconds(200) * look
            quick.refused(until: now + .seconds(10), at: now)
            endless.refused(until: nil, at: now)
            #expect(
                quick.earliest(at: now, isOneHolder: true) == nil && endless.earliest(at: now, isOneHolder: true) == nil
            )
        }
    }
}
