import Reservations
import Testing

@Suite("Estimating how fast a line moves")
struct ServiceRateTests {
    private func rate(_ batches: Int, decided: Int, took: Duration, isLoaded: Bool) -> ServiceRate {
        var rate = ServiceRate()
        for _ in 0..<batches { rate.note(decided: decided, took: took, isLoaded: isLoaded) }
        return rate
    }

    @Test("There is no estimate before twenty batches, and then it is a range that grows with the position")
    func estimates() throws {
        #expect(rate(19, decided: 1, took: .milliseconds(10), isLoaded: false).estimate(position: 1) == nil)
        let known = rate(20, decided: 10, took: .milliseconds(100), isLoaded: true)
        let near = try #require(known.estimate(position: 1))
        let far = try #require(known.estimate(position: 100))
        #expect(near.lowerBound < .milliseconds(11) && near.lowerBound > .milliseconds(9))
        #expect(far.lowerBound > near.lowerBound * 90)
        #expect(far.upperBound >= far.lowerBound)
    }

    @Test("In a rush, a few large batches are enough for an estimate")
    func rush() throws {
        #expect(rate(2, decided: 250, took: .milliseconds(500), isLoaded: true).estimate(position: 1) == nil)
        var rate = ServiceRate()
        // The first batch is slow, because the database has not prepared its statements yet.
        for took in [Duration.milliseconds(800), .milliseconds(200), .milliseconds(200), .milliseconds(200)] {
            rate.note(decided: 100, took: took, isLoaded: true)
        }
        let estimate = try #require(rate.estimate(position: 1_000))
        #expect(estimate.lowerBound > .milliseconds(3_499) && estimate.lowerBound < .milliseconds(3_501))
        #expect(rate.serviceTime == nil, "Four batches must not be enough to refuse requests.")
    }

    @Test("The service time ignores single requests, because each pays for a whole transaction")
    func loneRequests() {
        #expect(rate(100, decided: 1, took: .milliseconds(30), isLoaded: false).serviceTime == nil)
        var rate = rate(100, decided: 1, took: .milliseconds(30), isLoaded: false)
        for _ in 0..<20 { rate.note(decided: 100, took: .milliseconds(50), isLoaded: true) }
        #expect(rate.serviceTime == .microseconds(500))
    }

    @Test("Impossible counts and durations are ignored")
    func nonsense() {
        #expect(rate(30, decided: 0, took: .seconds(1), isLoaded: true).serviceTime == nil)
        #expect(rate(30, decided: 5, took: .zero, isLoaded: true).serviceTime == nil)
        #expect(rate(30, decided: -5, took: .seconds(1), isLoaded: true).serviceTime == nil)
        #expect(rate(30, decided: 5, took: .seconds(3_601), isLoaded: true).serviceTime == nil)
    }
}
