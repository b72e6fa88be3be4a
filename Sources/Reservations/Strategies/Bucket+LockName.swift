extension Bucket {
    /// The name of the bucket's lock: never with the holder in it, for then it would keep nobody apart.
    ///
    /// No two buckets have the same: each slash of the item is written twice, and the first that stands alone ends it.
    package var lockName: String {
        let slash = UInt8(ascii: "/")
        let item =
            item.utf8.contains(slash)
            ? String(decoding: item.utf8.flatMap { $0 == slash ? [slash, slash] : [$0] }, as: UTF8.self) : item
        switch kind {
        // With prefixes as they are by default, these would be the key of fencing tokens and the name of a waiting line's lock.
        case .counted: return item.hasSameBytes(as: "fence") || item.hasPrefix("line:") ? item + "/" : item
        case .seat: return "\(item)/seat/\(label)"
        case .night: return "\(item)/night/\(night)"
        }
    }
}
