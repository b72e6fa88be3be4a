/// A short digest of a request, which distinguishes a repeated request from a different one with the same idempotency
/// key.
///
/// The digest is 128-bit FNV-1a over the operation and its length-prefixed fields. It need not be cryptographic: keys
/// belong to one caller, so a deliberate collision would only return that caller's own earlier result. The chance of an
/// accidental collision is 1 in 2^128. The digest is the same in every process, on every machine and in every version.
package enum Fingerprint {
    package static func of(_ operation: String, _ fields: [String]) -> String {
        let digest = digest(of: [operation] + fields)
        // `String(_:radix:)` would perform a 128-bit division for each digit.
        return String(unsafeUninitializedCapacity: 32) { digits in
            for index in 0..<32 {
                let value = UInt8(truncatingIfNeeded: digest >> (124 - 4 * index)) & 15
                digits[index] = value + (value < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10)
            }
            return 32
        }
    }

    /// Returns the fingerprint of a request that has a cart, whose lines must be merged and sorted.
    static func of(_ operation: String, _ cart: Cart, _ fields: [String]) -> String {
        let lines = cart.lines.flatMap { line in
            [line.bucket.kind.rawValue, line.bucket.item, line.bucket.label, line.bucket.night, "\(line.quantity)"]
        }
        return of(operation, ["\(cart.lines.count)"] + lines + fields)
    }

    /// Formats a duration exactly. `Duration.description` is unsuitable, because its rounding may change.
    package static func text(of duration: Duration?) -> String {
        guard let (seconds, attoseconds) = duration?.components else { return "default" }
        return "\(seconds) s, \(attoseconds) as"
    }

    package static func digest(of fields: [String]) -> UInt128 {
        var digest = offsetBasis
        for field in fields {
            for byte in String(field.utf8.count).utf8 { add(byte, to: &digest) }
            add(UInt8(ascii: ":"), to: &digest)
            for byte in field.utf8 { add(byte, to: &digest) }
        }
        return digest
    }

    private static let offsetBasis: UInt128 = 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d
    private static let prime: UInt128 = 0x0000_0000_0100_0000_0000_0000_0000_013b

    private static func add(_ byte: UInt8, to digest: inout UInt128) {
        digest ^= UInt128(byte)
        digest &*= prime
    }
}
