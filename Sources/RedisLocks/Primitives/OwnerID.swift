/// Proof of ownership: 160 random bits, fresh for every attempt or ticket, never shown.
///
/// A value that was reused would let a late duplicate of an old request act for a new one.
package struct OwnerID: Hashable, Sendable {
    /// 40 lower-case hexadecimal digits, and the holder's name if it has one. For the wire only.
    package let bytes: [UInt8]

    package static let length: Int = 40
    private static let digits = Array("0123456789abcdef".utf8)

    package init(using generator: inout some RandomNumberGenerator, holderName: String? = nil) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.length)
        var random: UInt64 = 0
        for place in 0..<Self.length {
            // One number has 16 digits.
            if place.isMultiple(of: 16) { random = generator.next() }
            bytes.append(Self.digits[Int(random % 16)])
            random /= 16
        }
        bytes += HolderName.suffix(for: holderName)
        self.bytes = bytes
    }

    package var holderName: String? { HolderName.read(from: bytes.dropFirst(Self.length)) }
}

extension OwnerID: CustomStringConvertible, CustomReflectable {
    package var description: String { "<owner>" }
    package var customMirror: Mirror { Mirror(self, children: []) }
}
