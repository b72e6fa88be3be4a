import Hiredis

/// The validated text with which all keys and channels of a client begin.
package struct KeyPrefix: Sendable, Equatable, CustomStringConvertible {
    package static let empty: KeyPrefix = KeyPrefix(unchecked: [])

    /// In bytes of UTF-8. `Scripts/scan.lua` counts on this limit.
    package static let maximumLength: Int = 128

    package let bytes: [UInt8]

    /// - Throws: ``LockError/Code/misconfigured`` for a prefix that cannot work.
    package init(_ text: String) throws(LockError) {
        bytes = Array(text.utf8)
        guard let reason = Self.flaw(of: bytes) else { return }
        throw LockError(
            .misconfigured,
            "`keyPrefix` \(LockName.quoted(text)) \(reason); use a prefix such as \"shop:\" or \"shop:{locks}:\".")
    }

    init(unchecked bytes: [UInt8]) {
        self.bytes = bytes
    }

    package var description: String { String(decoding: bytes, as: UTF8.self) }

    var isEmpty: Bool { bytes.isEmpty }

    /// Whether the prefix has a hash tag, which puts all keys into one slot.
    var hasTag: Bool { bytes.contains(UInt8(ascii: "{")) }

    /// The slot of all keys; `nil` without a hash tag.
    var slot: Int? { hasTag ? HashSlot.of(bytes) : nil }

    private static func flaw(of bytes: [UInt8]) -> String? {
        if bytes.count > maximumLength { return "has \(bytes.count) bytes, but may have at most \(maximumLength)" }
        if bytes.contains(where: #"*?[]\"#.utf8.contains) {
            return #"has one of the characters * ? [ ] \, which are wildcards in the patterns of Redis"#
        }
        // If this ordinary name gives a bad key, every name does.
        return LockName.flaw(ofKey: bytes + "a".utf8)
    }
}
