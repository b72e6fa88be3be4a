extension InventoryStore {
    /// Reads those of the items that have terms or were ever closed. One read covers items that are near each other.
    func itemStates(of items: [String]) async throws(StoreError) -> [Bucket: ItemState] {
        let wanted = Set(items.map(Bucket.counted))
        var unread: ArraySlice<Bucket> = wanted.sorted()[...]
        var found: [Bucket: ItemState] = [:]
        while let next = unread.first {
            let limit: Int = min(unread.count, 10_000)
            let page: [ItemState] = try await itemStates(after: Self.predecessor(of: next.item), limit: limit)
            for state in page where wanted.contains(.counted(state.terms.item)) {
                found[.counted(state.terms.item)] = state
            }
            guard page.count == limit, let last = page.last else { break }
            unread = unread.dropFirst().drop { $0 <= .counted(last.terms.item) }
        }
        return found
    }

    /// Returns a text that sorts just before the name, and after every smaller name, because none is that long.
    private static func predecessor(of name: String) -> String {
        var scalars: String.UnicodeScalarView = name.unicodeScalars
        guard let last = scalars.popLast() else { return name }
        // Surrogates are no scalars.
        scalars.append(Unicode.Scalar(last.value - 1) ?? "\u{D7FF}")
        return String(scalars) + String(repeating: "\u{10FFFF}", count: Bucket.maximumLength / 4)
    }
}
