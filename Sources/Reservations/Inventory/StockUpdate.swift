/// The arguments of a call that sets stock in bulk, with the checks that need no store.
struct StockUpdate {
    let counts: [StockCount]
    let levels: [StockLevel]
    let terms: [ItemTerms]

    var buckets: [Bucket] { counts.map(\.bucket) + levels.map(\.bucket) }

    /// Returns the JSON pointer to the argument from which this element of ``buckets`` came.
    func pointer(to index: Int) -> String {
        index < counts.count ? "/counts/\(index)" : "/levels/\(index - counts.count)"
    }

    func check() throws(ReservationError) {
        guard max(counts.count + levels.count, terms.count) <= Inventory.maximumLevels else {
            throw .invalid(
                "/levels",
                "One call can set at most \(Inventory.maximumLevels) capacities, and as many terms. Use several calls.")
        }
        var seen: Set<Bucket> = []
        for (index, (bucket, units)) in zip(buckets, counts.map(\.onHand) + levels.map(\.capacity)).enumerated() {
            if let flaw = bucket.flaw { throw .invalid(pointer(to: index), flaw) }
            guard (0...bucket.maximumCapacity).contains(units) else {
                throw .aboveMaximum(bucket, at: pointer(to: index))
            }
            guard seen.insert(bucket).inserted else {
                throw .invalid(pointer(to: index), "\(bucket) is listed twice. Remove one of the entries.")
            }
        }
        try checkTerms()
        for (index, level) in levels.enumerated() where level.location != nil {
            if let flaw = level.bucket.kind == .seat ? level.location?.flaw : "it is not a seat" {
                throw .invalid("/levels/\(index)", "\(level.bucket) cannot have this location: \(flaw).")
            }
        }
    }

    /// The items that get locations, each with the indices of those levels.
    var locatedItems: [(item: String, indices: [Int])] {
        let located: [Int] = levels.indices.filter { levels[$0].location != nil }
        return Dictionary(grouping: located) { Bucket.counted(levels[$0].bucket.item) }.map { ($0.key.item, $0.value) }
    }

    /// Checks that no two seats of an item end up in one place.
    func checkLocations(of item: String, at indices: [Int], stored: [Seat]) throws(ReservationError) {
        let located: [(index: Int, level: StockLevel)] = indices.map { ($0, levels[$0]) }
        let moved = Set(located.map(\.level.bucket))
        var occupants: [SeatLocation: String] = [:]
        for seat in stored where !moved.contains(.seat(item, seat.label)) {
            if let location = seat.location { occupants[location.spot] = seat.label }
        }
        for (index, level) in located {
            guard let spot = level.location?.spot, let other = occupants.updateValue(level.bucket.label, forKey: spot)
            else {
                continue
            }
            throw .invalid(
                "/levels/\(index)",
                "\(level.bucket) would have the same row and position as seat \(other). Move one of the two seats.")
        }
    }

    /// The items whose seats the caller leaves without a location on purpose.
    var surveyedItems: Set<Bucket> {
        Set(terms.filter { $0.condition?.allowsUnplacedSeats == true }.map { .counted($0.item) })
    }

    /// Checks that an item's first locations cover all seats on sale. From then on, no seat is placed by its label.
    ///
    /// - Parameter levels: all levels of that item in this call.
    static func checkFirstLayout(_ levels: [StockLevel], at index: Int, stored: [BucketState]) throws(ReservationError)
    {
        var missing = Set(stored.filter { $0.capacity > 0 }.map(\.bucket))
        for level in levels {
            if level.location == nil, level.capacity > 0 {
                missing.insert(level.bucket)
            } else {
                missing.remove(level.bucket)
            }
        }
        let seats: [Bucket] = missing.filter { $0.kind == .seat }
        guard let first = seats.min() else { return }
        throw .invalid(
            "/levels/\(index)",
            "The first layout of \(first.item) leaves out \(seats.count) seat(s) on sale, such as \(first.label), which would never "
                + "be offered in a block of best seats. Give all seats their locations in one call.")
    }

    private func checkTerms() throws(ReservationError) {
        var seen: Set<Bucket> = []
        for (index, terms) in terms.enumerated() {
            let item = Bucket.counted(terms.item)
            let pointer = "/terms/\(index)"
            if let flaw = item.flaw { throw .invalid(pointer, flaw) }
            guard seen.insert(item).inserted else {
                throw .invalid(pointer, "The terms of \(item) are listed twice. Remove one of the entries.")
            }
            if let flaw = terms.flaw { throw .invalid(pointer, flaw) }
        }
    }
}

extension ItemTerms {
    /// What is wrong with the values, or `nil` if they are valid.
    var flaw: String? {
        let maximum: Int = Bucket.counted(item).maximumCapacity
        guard (1...maximum).contains(limitPerBuyer ?? 1) else {
            return "The limit per buyer of \(item) must be from 1 to \(maximum)."
        }
        if let flaw = window.flaw { return "The sale of \(item) \(flaw)." }
        guard attributes.reduce(0, { $0 + $1.key.utf8.count + $1.value.utf8.count }) > 4_096 else { return nil }
        return "The attributes of \(item) can have at most 4,096 bytes in total."
    }
}
