import Hiredis
import Reactor
import Testing

@Suite("Round-trip times and probe intervals of a connection")
struct ConnectionTimingTests {
    @Test("The round-trip estimate ignores one slow reply, rises after two, and falls at once after a fast reply")
    func roundTrip() {
        var trip = RoundTrip(handshake: .milliseconds(1))
        let seen = [90, 70, 2].map { time in
            trip.record(.milliseconds(time))
            return trip.recent
        }
        #expect(seen == [.milliseconds(1), .milliseconds(70), .milliseconds(2)])
    }

    @Test("A server counts as distant only after several slow replies and no fast one", arguments: [1, 70])
    func distance(handshake: Int) {
        var trip = RoundTrip(handshake: .milliseconds(handshake))
        let seen = (0..<3).map { _ in
            trip.record(.milliseconds(70))
            return trip.hasAlwaysExceeded(.milliseconds(50))
        }
        #expect(seen == [false, false, handshake == 70])
    }

    @Test("The probe interval is the shortest of the requested intervals that have not expired")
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
