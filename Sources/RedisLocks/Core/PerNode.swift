/// Some of the nodes. There are never more than a few.
struct NodeSet: ExpressibleByArrayLiteral {
    private var bits: UInt64 = 0

    init() {}

    init(arrayLiteral nodes: Int...) {
        for node in nodes { insert(node) }
    }

    /// All of so many nodes.
    init(all count: Int) { bits = (1 << UInt64(count)) - 1 }

    var isEmpty: Bool { bits == 0 }
    var count: Int { bits.nonzeroBitCount }

    func contains(_ node: Int) -> Bool { bits & (1 << UInt64(node)) != 0 }
    mutating func insert(_ node: Int) { bits |= 1 << UInt64(node) }
    mutating func remove(_ node: Int) { bits &= ~(1 << UInt64(node)) }
}

/// What there is to note of some nodes, such as why they failed. Takes no memory while there is nothing, as with most locks, nor for
/// the first node, which is the only one of most clients.
struct PerNode<Value>: RandomAccessCollection, MutableCollection {
    private var first: Value?
    /// Empty until one of them has a value.
    private var others: [Value?] = []
    let endIndex: Int
    var startIndex: Int { 0 }

    init(_ count: Int) { endIndex = count }

    /// Not changed in place: with two places to choose from, that would take memory for each change.
    subscript(node: Int) -> Value? {
        get {
            precondition(node < endIndex, "There is no node \(node).")
            return node == 0 ? first : others.isEmpty ? nil : others[node - 1]
        }
        set {
            precondition(node < endIndex, "There is no node \(node).")
            guard node > 0 else { return first = newValue }
            if others.isEmpty {
                guard newValue != nil else { return }
                others = Array(repeating: nil, count: endIndex - 1)
            }
            others[node - 1] = newValue
        }
    }

    /// An iterator would copy them all.
    func count(where condition: (Value?) -> Bool) -> Int {
        var count = 0
        for node in indices where condition(self[node]) { count += 1 }
        return count
    }
}
