import Testing

@testable import BenchKit

@Suite struct StatisticsTests {
    @Test func `a spread has the median, the minimum and the maximum`() throws {
        let odd = try #require(Spread([3, 1, 2]))
        #expect(odd == Spread([1, 2, 3]))
        #expect((odd.min, odd.median, odd.max) == (1, 2, 3))
        #expect(Spread([4, 1, 2, 3])?.median == 2.5)
    }

    @Test func `a spread of no values, or of a NaN, is nil`() {
        #expect(Spread([]) == nil)
        #expect(Spread([1, .nan]) == nil)
    }

    @Test func `rounds are compared with the same round of the baseline`() throws {
        let ratio = try #require(Spread.ratio(of: [8, 5, 30], to: [10, 10, 20]))
        #expect((ratio.min, ratio.median, ratio.max) == (0.5, 0.8, 1.5))
        #expect(Spread.ratio(of: [1], to: [0]) == nil)
        #expect(Spread.ratio(of: [1, 2], to: [1]) == nil)
    }
}
