import Reservations

/// The stored buckets of one item. A dictionary of the states themselves would take several times the memory.
struct StoredBuckets {
    let values: [BucketState]
    private let indices: [Bucket: Int]

    init(_ states: [BucketState]) {
        values = states
        var indices = [Bucket: Int](minimumCapacity: states.count)
        for (index, state) in states.enumerated() { indices[state.bucket] = index }
        self.indices = indices
    }

    var isEmpty: Bool { values.isEmpty }

    subscript(bucket: Bucket) -> BucketState? { indices[bucket].map { values[$0] } }

    /// Compares the store with an item's rows, whose counts are taken as applied.
    ///
    /// - Returns: the capacities that the rows change, and the buckets that no row lists.
    func compare(with rows: [StockRow]) -> (changes: [CapacityChange], unlisted: [BucketState]) {
        var changes: [CapacityChange] = []
        var isListed = [Bool](repeating: false, count: values.count)
        for row in rows {
            let index: Int? = indices[row.bucket]
            if let index { isListed[index] = true }
            let state: BucketState? = index.map { values[$0] }
            let capacity: Int? =
                switch row.units {
                case .capacity(let capacity): capacity
                case .onHand(let count): count + (state?.sold ?? 0)
                case nil: nil
                }
            guard let capacity, capacity != state?.capacity else { continue }
            changes.append(CapacityChange(bucket: row.bucket, before: state?.capacity, after: capacity))
        }
        return (changes, zip(values, isListed).lazy.filter { !$1 }.map(\.0))
    }
}
