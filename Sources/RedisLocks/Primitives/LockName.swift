import Hiredis

/// A validated lock name and its key. It is compared by the key's bytes, because `String` would merge keys that Redis
/// keeps apart.
package struct LockName: Hashable, Sendable {
    /// The lock's key: the client's prefix, followed by the name.
    package let bytes: [UInt8]
    // These two share one word, because names are copied often.
    private let storedLane: Int32
    private let prefixLength: Int32

    /// The longest name, in bytes of UTF-8. The prefix does not count.
    package static let maximumLength = 512

    /// - Throws: ``LockError/Code/misconfigured`` for a name that cannot be a key of ours.
    package init(_ name: String, under prefix: KeyPrefix = .empty) throws(LockError) {
        self.init(unchecked: name, under: prefix)
        guard let flaw else { return }
        throw LockError(.misconfigured, Self.refusal(of: name, under: prefix, for: flaw), names: [name])
    }

    /// Skips validation, for lookups. An invalid name equals no valid one.
    init(unchecked name: String, under prefix: KeyPrefix) {
        var name: String = name
        let key: [UInt8] = name.withUTF8 { utf8 in
            Array(unsafeUninitializedCapacity: prefix.bytes.count + utf8.count) { key, count in
                count = key.initialize(fromContentsOf: prefix.bytes)
                count = key[count...].initialize(fromContentsOf: utf8)
            }
        }
        self.init(key: key, prefixLength: prefix.bytes.count)
    }

    /// Wraps a key that a node reported, without validation, for lookups. An invalid key equals no valid name.
    package init(key: [UInt8], prefixLength: Int = 0) {
        bytes = key
        storedLane = Int32(Keyspace.lane(of: key))
        self.prefixLength = Int32(prefixLength)
    }

    /// Compares the lanes first as a shortcut, because different names seldom share a lane.
    package static func == (left: LockName, right: LockName) -> Bool {
        left.lane == right.lane && left.bytes == right.bytes
    }

    package func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }

    /// The name as users write and read it, without the prefix.
    package var string: String { String(decoding: bytes[Int(prefixLength)...], as: UTF8.self) }

    package var key: String { String(decoding: bytes, as: UTF8.self) }

    var prefix: KeyPrefix { KeyPrefix(unchecked: Array(bytes[..<Int(prefixLength)])) }

    var isPrefixed: Bool { prefixLength > 0 }

    /// The lane in which Redlock nodes keep the name's tokens.
    package var lane: Int { Int(storedLane) }

    /// The hash tag, which decides the Cluster slot: the part in braces, or else the whole key.
    package var tag: ArraySlice<UInt8> { HashSlot.tag(of: bytes) }

    var hasTag: Bool { bytes.contains(UInt8(ascii: "{")) }

    private var flaw: String? {
        let length: Int = bytes.count - Int(prefixLength)
        if length == 0 { return "is empty" }
        if length > Self.maximumLength { return "has \(length) bytes" }
        return Self.flaw(ofKey: bytes)
    }

    private static func refusal(of name: String, under prefix: KeyPrefix, for flaw: String) -> String {
        if prefix.hasTag, name.utf8.contains(where: "{}".utf8.contains) {
            return "The lock name \(quoted(name)) has braces, but needs none: the hash tag of `keyPrefix` "
                + "\"\(prefix)\" already puts all locks into one slot. Remove the braces from the name."
        }
        let place: String = prefix.isEmpty ? "" : " under the prefix \"\(prefix)\""
        return
            "The lock name \(quoted(name))\(place) \(flaw); use 1 to \(maximumLength) bytes of UTF-8 without control "
            + "characters, with braces only around one hash tag."
    }

    static func flaw(ofKey bytes: [UInt8]) -> String? {
        var before = UInt8(0)
        var braces = 0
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
    static func quoted(_ name: String) -> String {
        let shown = name.unicodeScalars.prefix(64).map {
            $0.value < 0x20 || (0x7F...0x9F).contains($0.value) ? "?" : String($0)
        }
        return "\"" + shown.joined() + (name.unicodeScalars.count > 64 ? "..." : "") + "\""
    }
}
