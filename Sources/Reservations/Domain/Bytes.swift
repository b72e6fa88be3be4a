#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// Texts that name something (items, holders, keys) are compared by their bytes, as databases compare them: `String` holds the
/// two spellings of "é" for one text, and would show the reservations of one holder to another.
extension String {
    package func hasSameBytes(as other: String) -> Bool {
        guard utf8.count == other.utf8.count else { return false }
        var (left, right) = (self, other)
        return left.withUTF8 { left in
            right.withUTF8 { right in
                // `memcmp` is fastest. An empty text may have no address.
                guard let left = left.baseAddress, let start = right.baseAddress else { return true }
                return memcmp(left, start, right.count) == 0
            }
        }
    }
}

extension Hasher {
    /// For types whose `==` is ``Swift/String/hasSameBytes(as:)``.
    mutating func combine(bytesOf text: String) {
        combine(text.utf8.count)
        var text = text
        text.withUTF8 { combine(bytes: UnsafeRawBufferPointer($0)) }
    }
}

extension Reservation {
    /// Whether it is this holder's. Always true for an operator (`nil`).
    package func belongs(to holder: String?) -> Bool {
        holder.map { $0.hasSameBytes(as: self.holder) } ?? true
    }
}
