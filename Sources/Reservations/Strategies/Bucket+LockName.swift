extension Bucket {
    /// The name of the bucket's lock. It must not include the holder, or different buyers would not exclude each other.
    ///
    /// Each bucket has a distinct name: slashes in the item's name are doubled, so the first single slash marks its
    /// end.
    package var lockName: String {
        let slash = UInt8(ascii: "/")
        var item: String = item
        if item.utf8.contains(slash) {
            item = String(decoding: item.utf8.flatMap { $0 == slash ? [slash, slash] : [$0] }, as: UTF8.self)
        }
        switch kind {
        // With the default prefixes, these names would collide with the key of the fencing tokens or with a partition's
        // lock.
        case .counted: return item.hasSameBytes(as: "fence") || item.hasPrefix("line:") ? item + "/" : item
        case .seat: return "\(item)/seat/\(label)"
        case .night: return "\(item)/night/\(night)"
        }
    }
}
