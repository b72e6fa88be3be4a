import Reservations
import Testing

@Suite("Detecting stalled waiting lines")
struct StallDetectorTests {
    @Test("A line that has waiting requests but serves none is reported repeatedly")
    func tells() {
        let start = ContinuousClock.now
        var detector = StallDetector(patience: .seconds(30))
        let lags = [
            LineLag(waiting: 3, oldest: .seconds(40)), LineLag(waiting: 3, oldest: .seconds(400)),
            LineLag(waiting: 0, oldest: nil),
        ]
        let isPossible = detector.isPossible(lags)
        #expect(isPossible)
        // The second line moves, and the third is empty.
        let look = { (clock: inout StallDetector, second: Int64) in
            clock.note(served: [7, second, 9], lags, at: start + .seconds(second))
        }
        let told = (0..<14).map { look(&detector, Int64($0) * 5) }
        #expect(told.enumerated().filter { !$0.element.isEmpty }.map(\.offset) == [6, 12])
        #expect(told[6] == [0] && told[12] == [0])
        let isStill = detector.isPossible([
            LineLag(waiting: 9, oldest: .seconds(29)), LineLag(waiting: 0, oldest: nil),
        ])
        let later = look(&detector, 70)
        #expect(!isStill && later == [], "The detector starts over.")
    }
}
