import Hiredis

/// A validated lock name. It is compared by its bytes, because `String` would merge names that Redis keeps apart.
package struct LockName: Hashable, Sendable {
    package let bytes: [UInt8]
    /// The lane in which Redlock nodes keep the name's tokens.
    package let lane: Int

    /// The longest name, in bytes of UTF-8.
    package static let maximumLength = 512

    /// - Throws: ``LockError/Code/misconfigured`` for a name that cannot be a key of ours.
    package init(_ name: String) throws(LockError) {
        let bytes = Array(name.utf8)
        guard let reason = Self.flaw(of: bytes) else {
            self.init(key: bytes)
            return
        }
        throw LockError(
            .misconfigured,
            "The lock name \(Self.quoted(name)) \(reason); use 1 to \(Self.maximumLength) bytes of UTF-8 without control "
                + "characters, with braces only around one hash tag.",
            names: [name]
        )
    }

    /// Wraps a key that a node reported, without validation, for lookups. An invalid key equals no valid name.
    package init(key: [UInt8]) {
        bytes = key
        lane = Keyspace.lane(of: key)
    }

    /// Compares the lanes first as a shortcut, because different names seldom share a lane.
    package static func == (left: LockName, right: LockName) -> Bool {
        left.lane == right.lane && left.bytes == right.bytes
    }

    package func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }

    package var string: String { String(decoding: bytes, as: UTF8.self) }

    /// The hash tag, which decides the Cluster slot: the part in braces, or else the whole name.
    package var tag: ArraySlice<UInt8> { HashSlot.tag(of: bytes) }

    private static func flaw(of bytes: [UInt8]) -> String? {
        if bytes.isEmpty { return "is empty" }
        if bytes.count > maximumLength { return "has \(bytes.count) bytes" }
        var (before, braces) = (UInt8(0), 0)
        for byte in bytes {
            // All of C0, DEL, and C1, which UTF-8 writes as C2 80 to C2 9F.
            let isControl = byte < 0x20 || byte == 0x7F || (before == 0xC2 && byte < 0xA0)
            if isControl { return "has a control character" }
            if byte == UInt8(ascii: "{") || byte == UInt8(ascii: "}") { braces += 1 }
            before = byte
        }
        if braces > 0 {
            let tag = HashSlot.tag(of: bytes)
            if braces != 2 || tag.count == bytes.count { return "has braces that do not form exactly one hash tag" }
            if tag.starts(with: "redis-locks:".utf8) { return "has a hash tag of the library's own keys" }
        }
        if bytes.reversed().starts(with: Keyspace.fenceSuffix.utf8.reversed()) {
            return "ends in \":fence\", as the keys of fencing tokens do"
        }
        if bytes.starts(with: "redis-locks:".utf8) {
            return "begins with \"redis-locks:\", as the library's own keys do"
        }
        return nil
    }

    /// What a message may show of a bad name: short, and printable.
    private static func quoted(_ name: String) -> String {
        let shown = name.unicodeScalars.prefix(64).map {
            $0.value < 0x20 || (0x7F...0x9F).contains($0.value) ? "?" : String($0)
        }
        return "\"" + shown.joined() + (name.unicodeScalars.count > 64 ? "..." : "") + "\""
    }
}
