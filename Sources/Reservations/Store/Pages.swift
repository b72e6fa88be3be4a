/// Follows a paged read to its end, or to `limit`.
///
/// - Parameter page: reads up to the given number of elements after the given element, which is `nil` for the first
///   page.
func pages<Element>(
    upTo limit: Int = .max, _ page: (Element?, Int) async throws(StoreError) -> [Element]
) async throws(StoreError) -> [Element] {
    var all: [Element] = []
    repeat {
        let count = min(max(limit, 1) - all.count, 10_000)
        let next = try await page(all.last, count)
        all += next
        if next.count < count { break }
    } while all.count < limit
    return all
}
