/// Proof of ownership: 160 random bits, fresh for every attempt, never shown.
///
/// A value that was reused would let a late duplicate of an old request act for a new one.
package struct OwnerID: Hashable, Sendable {
    /// 40 hexadecimal digits, as they cross the wire: eight in each word. Not in an array, as each copy of one is counted, and an
    /// owner value is handed on a dozen times for each lock.
    private let digits: Digits

    private struct Digits: Hashable, Sendable {
        var first, second, third, fourth, fifth: UInt64
    }

    package init(using generator: inout some RandomNumberGenerator) {
        let words = (generator.next() as UInt64, generator.next() as UInt64, generator.next() as UInt64)
        digits = Digits(
            first: Self.hexadecimal(UInt32(truncatingIfNeeded: words.0)),
            second: Self.hexadecimal(UInt32(truncatingIfNeeded: words.0 >> 32)),
            third: Self.hexadecimal(UInt32(truncatingIfNeeded: words.1)),
            fourth: Self.hexadecimal(UInt32(truncatingIfNeeded: words.1 >> 32)),
            fifth: Self.hexadecimal(UInt32(truncatingIfNeeded: words.2)))
    }

    /// The eight digits of a number in the eight bytes of another, all at once.
    private static func hexadecimal(_ number: UInt32) -> UInt64 {
        var digits = UInt64(number)
        digits = (digits | digits << 16) & 0x0000_FFFF_0000_FFFF
        digits = (digits | digits << 8) & 0x00FF_00FF_00FF_00FF
        digits = (digits | digits << 4) & 0x0F0F_0F0F_0F0F_0F0F
        // 1 in each byte that holds 10 or more, and so becomes a letter.
        let letters = (digits + 0x0606_0606_0606_0606) >> 4 & 0x0101_0101_0101_0101
        return digits + 0x3030_3030_3030_3030 + letters * UInt64(UInt8(ascii: "a") - UInt8(ascii: "0") - 10)
    }

    /// Whether it begins with the digit 0.
    var isOneInSixteen: Bool { withBytes { $0[0] == UInt8(ascii: "0") } }

    /// For the wire only.
    package func withBytes<Result>(_ body: (UnsafeBufferPointer<UInt8>) -> Result) -> Result {
        withUnsafeBytes(of: digits) { $0.withMemoryRebound(to: UInt8.self, body) }
    }

    package var bytes: [UInt8] { withBytes { Array($0) } }
}

extension OwnerID: CustomStringConvertible, CustomReflectable {
    package var description: String { "<owner>" }
    package var customMirror: Mirror { Mirror(self, children: []) }
}
