/// Some of the nodes. There are never more than a few.
struct NodeSet: ExpressibleByArrayLiteral {
    private var bits: UInt64 = 0

    init() {}

    init(arrayLiteral nodes: Int...) {
        for node in nodes { insert(node) }
    }

    var isEmpty: Bool { bits == 0 }

    func contains(_ node: Int) -> Bool { bits & (1 << UInt64(node)) != 0 }
    mutating func insert(_ node: Int) { bits |= 1 << UInt64(node) }
    mutating func remove(_ node: Int) { bits &= ~(1 << UInt64(node)) }
}

/// One value for each node. The first is kept in place: a client of a single node, which most are, needs no array for it.
struct PerNode<Value>: RandomAccessCollection, MutableCollection {
    private var first: Value
    private var others: [Value]
    let endIndex: Int
    var startIndex: Int { 0 }

    init(_ count: Int, _ value: Value) {
        first = value
        others = count > 1 ? Array(repeating: value, count: count - 1) : []
        endIndex = count
    }

    /// Not changed in place: with two places to choose from, that would take memory for each change.
    subscript(node: Int) -> Value {
        get {
            precondition(node < endIndex, "There is no node \(node).")
            return node == 0 ? first : others[node - 1]
        }
        set {
            precondition(node < endIndex, "There is no node \(node).")
            if node == 0 { first = newValue } else { others[node - 1] = newValue }
        }
    }

    /// An iterator would copy them all.
    func count(where condition: (Value) -> Bool) -> Int {
        var count = 0
        for node in indices where condition(self[node]) { count += 1 }
        return count
    }
}
