/// Proof of ownership: 160 random bits, fresh for every attempt or ticket, never shown.
///
/// A value that was reused would let a late duplicate of an old request act for a new one.
package struct OwnerID: Hashable, Sendable {
    /// 40 lower-case hexadecimal digits, and the holder's name if it has one. For the wire only.
    package let bytes: [UInt8]

    package static let length: Int = 40
    private static let hexadecimalDigits: StaticString = "0123456789abcdef"

    package init(using generator: inout some RandomNumberGenerator, holderName: String? = nil) {
        let digits: [UInt8] = Array(unsafeUninitializedCapacity: Self.length) { digits, count in
            var random: UInt64 = 0
            for place in 0..<Self.length {
                // Each random number supplies 16 hexadecimal digits.
                if place.isMultiple(of: 16) { random = generator.next() }
                digits[place] = Self.hexadecimalDigits.utf8Start[Int(random % 16)]
                random /= 16
            }
            count = Self.length
        }
        bytes = holderName == nil ? digits : digits + HolderName.suffix(for: holderName)
    }

    /// The value of a key, whoever has written it.
    package init(bytes: [UInt8]) { self.bytes = bytes }

    /// Claims recognize a holder by its first eight digits. A takeover keeps them, so that it does not count as overtaking a waiter.
    func succeeding(_ handle: LockHandle) -> OwnerID {
        OwnerID(bytes: Array(handle.secret.utf8.prefix(8)) + bytes.dropFirst(8))
    }

    package var holderName: String? { HolderName.read(from: bytes.dropFirst(Self.length)) }
}

extension OwnerID: CustomStringConvertible, CustomReflectable {
    package var description: String { "<owner>" }
    package var customMirror: Mirror { Mirror(self, children: []) }
}
