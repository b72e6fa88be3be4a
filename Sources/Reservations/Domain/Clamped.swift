/// Sums of numbers that came from outside (a store, a decoder), clamped to the range of `Int`.
extension Int {
    func addingClamped(_ other: Int) -> Int {
        let (sum, didOverflow) = addingReportingOverflow(other)
        guard didOverflow else { return sum }
        return other < 0 ? .min : .max
    }

    func subtractingClamped(_ other: Int) -> Int {
        let (difference, didOverflow) = subtractingReportingOverflow(other)
        guard didOverflow else { return difference }
        return other < 0 ? .max : .min
    }
}

extension Duration {
    /// Converts a difference of times from a store. Negative values and NaN become 0, and the maximum is about 30,000
    /// years.
    init(clampingSeconds seconds: Double) {
        self = seconds > 0 ? .seconds(min(seconds, 1e12)) : .zero
    }
}
