extension ReservationError {
    /// Returns an explanation of the error for a buyer, with display titles in place of the items' names.
    ///
    /// ```swift
    /// let titles = ["shirt-blue-m": "Blue shirt, size M"]
    /// let text = error.sentence(in: .english) { item in titles[item] }
    /// ```
    ///
    /// The sentences of ``ReservationError/Code/invalidRequest(_:)`` keep the items' names.
    ///
    /// - Parameters:
    ///   - language: The buyer's language.
    ///   - title: A closure that returns an item's title in that language, or `nil` to use the item's name.
    /// - Returns: One or more sentences of plain text.
    public func sentence(in language: Language, titles title: (_ item: String) -> String?) -> String {
        var named = ReservationError(
            code.renaming { item in title(item) ?? item }, message, retryAfter: retryAfter, attempts: attempts)
        named.heldSuccessor = heldSuccessor
        named.keptUnits = keptUnits
        named.isAlreadyMade = isAlreadyMade
        return named.sentence(in: language)
    }
}

extension ReservationError.Code {
    /// Replaces the items' names. Use the result only for display, because its buckets do not exist in any store.
    fileprivate func renaming(_ name: (String) -> String) -> Self {
        switch self {
        case .outOfStock(let shortfalls): .outOfStock(shortfalls.map { $0.renaming(name) })
        case .unknownBucket(let bucket): .unknownBucket(bucket.renaming(name))
        case .capacityBelowCommitments(let bucket, let committed):
            .capacityBelowCommitments(bucket.renaming(name), committed: committed)
        case .itemClosed(let item): .itemClosed(name(item))
        case .itemNotOpen(let item, let opensAt): .itemNotOpen(name(item), opensAt: opensAt)
        case .buyerLimit(let item, let limit, let current):
            .buyerLimit(item: name(item), limit: limit, current: current)
        // Seats are shown by their labels, and the remaining sentences mention no item.
        default: self
        }
    }
}

extension ReservationError.Shortfall {
    fileprivate func renaming(_ name: (String) -> String) -> Self {
        Self(
            bucket: bucket.renaming(name), requested: requested, available: available, heldByOthers: heldByOthers,
            heldByHolder: heldByHolder, nextReleaseAt: nextReleaseAt, nextReleaseIn: nextReleaseIn)
    }
}

extension Bucket {
    fileprivate func renaming(_ name: (String) -> String) -> Bucket {
        switch kind {
        case .counted: .counted(name(item))
        case .seat: .seat(name(item), label)
        case .night: .night(name(item), night)
        }
    }
}
