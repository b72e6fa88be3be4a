/// Proof of ownership: 160 random bits, fresh for every attempt or ticket, never shown.
///
/// A value that was reused would let a late duplicate of an old request act for a new one.
package struct OwnerID: Hashable, Sendable {
    /// 40 lower-case hexadecimal digits, and the holder's name if it has one. For the wire only.
    package let bytes: [UInt8]

    package static let length: Int = 40

    package init(using generator: inout some RandomNumberGenerator, holderName: String? = nil) {
        var random: UInt64 = 0
        let digits: [UInt8] = (0..<Self.length).map { place in
            // Each random number supplies 16 hexadecimal digits.
            if place.isMultiple(of: 16) { random = generator.next() }
            let digit = UInt8(random % 16)
            random /= 16
            return digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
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
