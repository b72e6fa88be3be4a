import Reactor
import Testing

@Suite("Instants")
struct InstantTests {
    @Test("An instant converts to ContinuousClock and back unchanged, and is never ahead of that clock")
    func bothClocks() {
        let before = ContinuousClock.now
        let instant = Instant.now
        let after = ContinuousClock.now
        #expect(instant.onContinuousClock <= after)
        #expect(instant.onContinuousClock + .milliseconds(1) >= before)
        #expect(Instant(instant.onContinuousClock) == instant)
    }

    @Test("Short, long and negative durations convert to nanoseconds, rounded toward zero")
    func nanoseconds() {
        for seconds: Int64 in [0, 1, 9, 10, 3600, 4721, 4722, 4723, 86_400 * 366 * 200] {
            let duration = Duration.seconds(seconds) + .nanoseconds(7)
            #expect(duration.nanoseconds == seconds * 1_000_000_000 + 7)
            #expect((.zero - duration).nanoseconds == -duration.nanoseconds)
        }
        #expect(Duration(secondsComponent: 0, attosecondsComponent: 1_999_999_999).nanoseconds == 1)
        #expect(Duration(secondsComponent: 0, attosecondsComponent: -1_999_999_999).nanoseconds == -1)
        #expect(Duration.seconds(Int64.max).nanoseconds == .max && Duration.seconds(Int64.min).nanoseconds == .min)
    }

    @Test("Adding a duration to an instant moves it by exactly that duration")
    func distances() {
        let instant = Instant.now
        var later = instant + .seconds(3)
        #expect(later - instant == .seconds(3) && later > instant && later - .seconds(3) == instant)
        later += .nanoseconds(5)
        #expect(later.nanoseconds - instant.nanoseconds == 3_000_000_005)
        #expect(later.onContinuousClock - instant.onContinuousClock == later - instant)
    }
}
