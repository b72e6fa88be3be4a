import Synchronization

/// Names that were asked for lately, checked.
///
/// Most are asked for again and again. They need not be checked once more, and thousands of tasks that wait for one name share what
/// it takes in memory. Names that are not asked for again give way to others.
final class RecentNames: Sendable {
    /// Each name by itself, in one of the places that its hash allows; empty where there is none.
    private let places = Mutex<[[LockName]]>([])

    /// Keeps some 300 KB at most.
    private static let room = 2048
    private static let longest = 64
    /// How many places a name may have, so that names that are in use do not drive each other out.
    private static let choices = 4

    /// - Throws: as ``LockName/init(_:)``.
    func name(_ string: String) throws(LockError) -> [LockName] {
        var string = string
        let digest = string.withUTF8 { Self.digest(of: UnsafeRawBufferPointer($0)) }
        if let known = find(&string, digest) { return known }
        let name = [try LockName(string)]
        if name[0].bytes.count <= Self.longest { keep(name, digest) }
        return name
    }

    private func find(_ string: inout String, _ digest: Int) -> [LockName]? {
        string.withUTF8 { bytes in
            places.withLock { places in
                guard !places.isEmpty else { return nil }
                for choice in 0..<Self.choices {
                    let known = places[Self.place(of: digest, choice)]
                    if let name = known.first, name.bytes.elementsEqual(bytes) { return known }
                }
                return nil
            }
        }
    }

    private func keep(_ name: [LockName], _ digest: Int) {
        places.withLock { places in
            if places.isEmpty { places = Array(repeating: [], count: Self.room) }
            let free = (0..<Self.choices).first { places[Self.place(of: digest, $0)].isEmpty }
            // Whose place it takes is chance, but for the same name always the same.
            places[Self.place(of: digest, free ?? (digest >> 32) & (Self.choices - 1))] = name
        }
    }

    /// Quick, and no secret: names that were chosen to collide are only checked anew each time.
    private static func digest(of bytes: UnsafeRawBufferPointer) -> Int {
        var (digest, offset) = (UInt64(bytes.count), 0)
        func mix(_ word: UInt64) {
            digest = (digest ^ word) &* 0x9E37_79B9_7F4A_7C15
            digest ^= digest >> 32
        }
        while offset + 8 <= bytes.count {
            mix(bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
            offset += 8
        }
        mix(bytes[offset...].reduce(0) { $0 << 8 | UInt64($1) })
        return Int(truncatingIfNeeded: digest)
    }

    private static func place(of digest: Int, _ choice: Int) -> Int { (digest &+ choice) & (room - 1) }
}
