import ReservationsPostgreSQL
import Testing

@Suite("What batches remember of their turns")
struct TurnHistoryTests {
    @Test(
        "A bucket is locked first for a second after it was last an obstacle",
        arguments: [(600, [1, 2, 3]), (999, [1, 2, 3]), (1_000, [2, 3]), (1_500, [])] as [(Int, [Int64])])
    func obstructions(millisecond: Int, expected: [Int64]) {
        let start = ContinuousClock.now
        var history = TurnHistory()
        history.record(slowTransaction: "", obstacles: [2, 1], at: start)
        history.record(slowTransaction: "", obstacles: [3, 2], at: start + .milliseconds(500))
        history.record(slowTransaction: "", obstacles: [], at: start + .milliseconds(600))
        #expect(history.obstructedBuckets(at: start + .milliseconds(millisecond)) == expected)
    }

    @Test(
        "All buckets are locked first for a second after a quarter of a batch was left out",
        arguments: [(24, 0, false), (25, 999, true), (25, 1_000, false)])
    func contention(leftOut: Int, millisecond: Int, locksAllFirst: Bool) {
        let start = ContinuousClock.now
        var history = TurnHistory()
        history.record(members: 100, leftOut: leftOut, at: start)
        #expect(history.obstructedBuckets(at: start + .milliseconds(millisecond)) == (locksAllFirst ? nil : []))
    }
}
