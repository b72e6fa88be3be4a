import Hiredis
import Reactor
import Testing

@Suite("What a connection makes of time")
struct ConnectionTimingTests {
    @Test("One slow reply does not lengthen the round trip; two do, and a fast one shortens it at once")
    func roundTrip() {
        var trip = RoundTrip(handshake: .milliseconds(1))
        let seen = [90, 70, 2].map { time in
            trip.record(.milliseconds(time))
            return trip.recent
        }
        #expect(seen == [.milliseconds(1), .milliseconds(70), .milliseconds(2)])
    }

    @Test("A server is distant only if several replies were slow, and none fast", arguments: [1, 70])
    func distance(handshake: Int) {
        var trip = RoundTrip(handshake: .milliseconds(handshake))
        let seen = (0..<3).map { _ in
            trip.record(.milliseconds(70))
            return trip.hasAlwaysExceeded(.milliseconds(50))
        }
        #expect(seen == [false, false, handshake == 70])
    }

    @Test("Probes come as often as the most urgent need says, while it lasts")
    func probes() {
        let now = Instant.now
        var schedule = ProbeSchedule(usual: .seconds(10))
        schedule.need(.seconds(4), until: now + .seconds(32), at: now)
        schedule.need(.seconds(1), until: now + .seconds(8), at: now)
        schedule.need(.seconds(60), until: now + .seconds(480), at: now)
        let intervals = [0, 8, 32].map { schedule.interval(at: now + .seconds($0)) }
        #expect(intervals == [.seconds(1), .seconds(4), .seconds(10)])
    }
}
