#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// Identifiers (items, holders, keys) are compared byte by byte, as databases compare them. `String` treats the two
/// Unicode spellings of "é" as equal, which would show one holder's reservations to another.
extension String {
    package func hasSameBytes(as other: String) -> Bool {
        guard utf8.count == other.utf8.count else { return false }
        var left = self
        var right = other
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
    /// Hashes the text's bytes, for types whose `==` uses ``Swift/String/hasSameBytes(as:)``.
    mutating func combine(bytesOf text: String) {
        combine(text.utf8.count)
        var text = text
        text.withUTF8 { combine(bytes: UnsafeRawBufferPointer($0)) }
    }
}

extension Reservation {
    /// Whether the reservation belongs to this holder. It is always `true` for `nil`, which stands for an operator.
    package func belongs(to holder: String?) -> Bool {
        holder.map { $0.hasSameBytes(as: self.holder) } ?? true
    }
}
