/// What a majority of so many nodes is. One node is a quorum of one.
package struct Quorum: Sendable, Equatable {
    package let size: Int

    package init(of size: Int) { self.size = size }

    package var nodes: Range<Int> { 0..<size }
    package var majority: Int { size / 2 + 1 }

    /// Whether so many nodes are a majority.
    package func isReached(by count: Int) -> Bool { count >= majority }

    /// Whether the others are no majority without so many nodes.
    package func isPrevented(by count: Int) -> Bool { !isReached(by: size - count) }
}

/// Some of the nodes, by their places in the list. There are never more than a few.
struct NodeSet: Equatable, ExpressibleByArrayLiteral {
    private var bits: UInt64 = 0

    init(_ nodes: some Sequence<Int>) {
        for node in nodes { insert(node) }
    }

    init(arrayLiteral nodes: Int...) { self.init(nodes) }

    var isEmpty: Bool { bits == 0 }
    var count: Int { bits.nonzeroBitCount }

    func contains(_ node: Int) -> Bool { bits & (1 << UInt64(node)) != 0 }
    mutating func insert(_ node: Int) { bits |= 1 << UInt64(node) }
    mutating func remove(_ node: Int) { bits &= ~(1 << UInt64(node)) }
}
