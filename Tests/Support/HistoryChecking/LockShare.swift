/// A lease's weight on a name, and the greatest total weight, including its own, with which it may be held.
package struct LockShare: Sendable, Equatable {
    package let weight: Int64
    package let limit: Int64

    package static let whole = LockShare(1, of: 1)

    package init(_ weight: Int64, of limit: Int64) {
        self.weight = weight
        self.limit = limit
    }

    /// Whether all of these may be held together.
    package static func fit(_ shares: [LockShare]) -> Bool {
        let weight = shares.reduce(0) { $0 + $1.weight }
        return shares.allSatisfy { weight <= $0.limit }
    }
}
