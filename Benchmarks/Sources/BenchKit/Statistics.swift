/// The median, minimum and maximum of a few values.
public struct Spread: Sendable, Equatable, Codable {
    /// The middle value, or the mean of the two middle values.
    public var median: Double
    /// The smallest value.
    public var min: Double
    /// The greatest value.
    public var max: Double

    /// Returns `nil` if there are no values, or if any value is not finite.
    public init?(_ values: [Double]) {
        let sorted = values.sorted()
        guard let first = sorted.first, let last = sorted.last, sorted.allSatisfy(\.isFinite) else { return nil }
        let middle = sorted.count / 2
        median = sorted.count % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2
        min = first
        max = last
    }

    /// Returns the spread of `ours[i] / theirs[i]`, which compares values from the same round.
    public static func ratio(of ours: [Double], to theirs: [Double]) -> Spread? {
        guard ours.count == theirs.count, theirs.allSatisfy({ $0 > 0 }) else { return nil }
        return Spread(zip(ours, theirs).map { $0 / $1 })
    }
}
