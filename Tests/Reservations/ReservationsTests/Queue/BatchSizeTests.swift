import Reservations
import Testing

@Suite struct BatchSizeTests {
    /// The sizes of 100 consecutive batches, given a fixed cost per transaction and a further cost per request.
    private static func sizes(_ size: inout BatchSize, transaction: Duration, request: Duration) -> [Int] {
        (0..<100).map { _ in
            let count = size.limit
            size.note(count, took: transaction + request * count)
            return count
        }
    }

    @Test func `A high cost per request keeps batches small`() {
        var size = BatchSize(maximum: 250, time: .milliseconds(100))
        let sizes = Self.sizes(&size, transaction: .zero, request: .milliseconds(5))
        #expect(sizes[0] == 250 && sizes.dropFirst(10).allSatisfy { (5...20).contains($0) })
    }

    @Test func `Batches stay large if only the fixed cost per transaction is high`() {
        var size = BatchSize(maximum: 250, time: .milliseconds(100))
        let sizes = Self.sizes(&size, transaction: .milliseconds(200), request: .microseconds(100))
        #expect(sizes.reduce(0, +) / sizes.count >= 125)
    }

    @Test func `The batch size recovers from 1 despite a high fixed cost per transaction`() {
        var size = BatchSize(maximum: 250, time: .milliseconds(100))
        for _ in 0..<10 { size.halve() }
        #expect(size.limit == 1)
        let sizes = Self.sizes(&size, transaction: .milliseconds(200), request: .microseconds(100))
        #expect(sizes.suffix(50).reduce(0, +) / 50 >= 125)
    }

    @Test func `Slow transactions with a single request do not lower the batch size`() {
        var size = BatchSize(maximum: 250, time: .milliseconds(100))
        for _ in 0..<30 { size.note(1, took: .milliseconds(200)) }
        #expect(size.limit == 250)
    }

    @Test func `The batch size never falls below 1 or exceeds the configured maximum`() {
        var size = BatchSize(maximum: 1, time: .milliseconds(5))
        #expect(Self.sizes(&size, transaction: .seconds(1), request: .seconds(1)).allSatisfy { $0 == 1 })
        var short = BatchSize(maximum: 20, time: .milliseconds(5))
        #expect(Self.sizes(&short, transaction: .zero, request: .microseconds(1)).allSatisfy { $0 == 20 })
    }
}
