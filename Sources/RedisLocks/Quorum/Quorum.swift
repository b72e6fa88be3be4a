/// The majority rule for a given number of nodes. A single node is a quorum of one.
package struct Quorum: Sendable, Equatable {
    package let size: Int

    package init(of size: Int) { self.size = size }

    package var nodes: Range<Int> { 0..<size }
    package var majority: Int { size / 2 + 1 }

    /// Whether `count` nodes are a majority.
    package func isReached(by count: Int) -> Bool { count >= majority }

    /// Whether losing `count` nodes leaves too few for a majority.
    package func isPrevented(by count: Int) -> Bool { !isReached(by: size - count) }
}

/// A set of node indices. One word is enough, because there are only a few nodes.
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
