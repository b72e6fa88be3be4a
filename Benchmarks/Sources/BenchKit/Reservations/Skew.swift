import Foundation

/// Chooses a random index, either uniformly or with a strong bias toward the first.
struct Skew: Sendable {
    /// The cumulative weights.
    private let sums: [Double]

    /// Zipf's law: the n-th is chosen in proportion to 1 / n^exponent. An exponent of 0 gives a uniform choice.
    init(count: Int, exponent: Double) {
        var sum = 0.0
        sums = (1...max(count, 1)).map { rank in
            sum += pow(Double(rank), -exponent)
            return sum
        }
    }

    func index(at share: Double) -> Int {
        let wanted = share * (sums.last ?? 1)
        var (low, high) = (0, sums.count - 1)
        while low < high {
            let middle = (low + high) / 2
            if sums[middle] > wanted { high = middle } else { low = middle + 1 }
        }
        return low
    }

    func random() -> Int { index(at: .random(in: 0..<1)) }
}
