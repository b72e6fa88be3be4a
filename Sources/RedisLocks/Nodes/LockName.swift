#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// A name that can be locked, checked. Compared by its bytes: `String` would merge names that Redis keeps apart.
package struct LockName: Hashable, Sendable {
    package let bytes: [UInt8]
    /// Names are looked up a dozen times for each lock; their bytes are hashed once.
    private let digest: Int
    /// Where several nodes keep the name's tokens.
    package let lane: Int

    /// The longest name, in bytes of UTF-8.
    package static let maximumLength = 512
    /// The node's own record (see the restart guard); never a lock.
    package static let bootKey = "redis-locks:boot"
    /// From which a lone server issues its fencing tokens.
    package static let sequenceKey = "{redis-locks:tokens}:fence"
    /// Where one of several nodes keeps the tokens that it has accepted.
    package static let lanesKey = "{redis-locks:lanes}:fence"
    /// Names share lanes, so that a node keeps nothing of each name.
    package static let lanes = 1024
    static let fenceSuffix: StaticString = ":fence"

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
                + "characters or braces.",
            names: [name]
        )
    }

    /// What a node calls a key: to look a name up by it. A key that is no name's is equal to none.
    package init(key: [UInt8]) {
        bytes = key
        var hasher = Hasher()
        key.withUnsafeBytes { hasher.combine(bytes: $0) }
        digest = hasher.finalize()
        lane = Self.lane(of: key)
    }

    func consists(of other: UnsafeBufferPointer<UInt8>) -> Bool {
        guard bytes.count == other.count, let start = other.baseAddress else { return false }
        return memcmp(bytes, start, other.count) == 0
    }

    package static func == (one: LockName, other: LockName) -> Bool {
        one.digest == other.digest && one.bytes == other.bytes
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(digest) }

    /// What sets and dictionaries ask for, where a type has it. Otherwise they would hash the digest once more, at each look. Tables
    /// with different seeds must order their keys differently, or to copy one into another takes quadratic time.
    package func _rawHashValue(seed: Int) -> Int {
        let (high, low) = UInt(bitPattern: digest ^ seed).multipliedFullWidth(by: 0x9E37_79B9)
        return Int(bitPattern: high ^ low ^ low >> 29)
    }

    package var string: String { String(decoding: bytes, as: UTF8.self) }

    /// By FNV-1a, 32 bits: all clients of all versions must agree.
    private static func lane(of bytes: [UInt8]) -> Int {
        var hash: UInt32 = 2_166_136_261
        for byte in bytes { hash = (hash ^ UInt32(byte)) &* 16_777_619 }
        return Int(hash % UInt32(lanes))
    }

    /// The key of the name's own sequence of tokens, in a Redis Cluster; the braces keep both keys in one slot.
    package var fenceKeyString: String { "{\(string)}:fence" }

    /// In one pass: each lock comes through here.
    private static func flaw(of bytes: [UInt8]) -> String? {
        guard let first = bytes.first, let last = bytes.last else { return "is empty" }
        if bytes.count > maximumLength { return "has \(bytes.count) bytes" }
        var before: UInt8 = 0
        for byte in bytes {
            // All of C0, DEL, and C1, which UTF-8 writes as C2 80 to C2 9F.
            let isControl = byte < 0x20 || byte == 0x7F || (before == 0xC2 && byte < 0xA0)
            if isControl { return "has a control character" }
            if byte == UInt8(ascii: "{") || byte == UInt8(ascii: "}") { return "has a brace" }
            before = byte
        }
        if last == UInt8(ascii: "e"), fenceSuffix.withUTF8Buffer({ bytes.suffix($0.count).elementsEqual($0) }) {
            return "ends in \":fence\", as the keys of fencing tokens do"
        }
        if first == UInt8(ascii: "r"), bytes.starts(with: "redis-locks:".utf8) {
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
