/// The arguments of a call that sets stock in bulk, with the checks that need no store.
struct StockUpdate {
    let counts: [StockCount]
    let levels: [StockLevel]
    let terms: [ItemTerms]

    /// Those of the counts, then those of the levels.
    var buckets: [Bucket] { counts.map(\.bucket) + levels.map(\.bucket) }

    /// Where the caller has passed this element of ``buckets``.
    func pointer(to index: Int) -> String {
        index < counts.count ? "/counts/\(index)" : "/levels/\(index - counts.count)"
    }

    func check() throws(ReservationError) {
        guard max(counts.count + levels.count, terms.count) <= Inventory.maximumLevels else {
            throw .invalid("/levels", "At most \(Inventory.maximumLevels) can be set at once: set them in parts.")
        }
        var seen: Set<Bucket> = []
        for (index, (bucket, units)) in zip(buckets, counts.map(\.onHand) + levels.map(\.capacity)).enumerated() {
            if let flaw = bucket.flaw { throw .invalid(pointer(to: index), flaw) }
            guard (0...bucket.maximumCapacity).contains(units) else {
                throw .aboveMaximum(bucket, at: pointer(to: index))
            }
            guard seen.insert(bucket).inserted else {
                throw .invalid(pointer(to: index), "\(bucket) stands twice: leave one out.")
            }
        }
        try checkTerms()
    }

    private func checkTerms() throws(ReservationError) {
        var seen: Set<Bucket> = []
        for (index, terms) in terms.enumerated() {
            let (item, pointer) = (Bucket.counted(terms.item), "/terms/\(index)")
            if let flaw = item.flaw { throw .invalid(pointer, flaw) }
            guard seen.insert(item).inserted else { throw .invalid(pointer, "\(item) stands twice: leave one out.") }
            guard (1...item.maximumCapacity).contains(terms.limitPerBuyer ?? 1) else {
                throw .invalid(pointer, "The limit of \(item) can be from 1 to \(item.maximumCapacity).")
            }
            guard terms.attributes.reduce(0, { $0 + $1.key.utf8.count + $1.value.utf8.count }) <= 4_096 else {
                throw .invalid(pointer, "The attributes of \(item) can have 4,096 bytes at most.")
            }
        }
    }
}
