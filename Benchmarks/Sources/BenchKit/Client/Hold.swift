import Foundation

/// One time that somebody held the lock. Plain words, for files that processes write to one another.
struct Hold: Sendable, Equatable {
    var token: Int64
    /// Of all processes together.
    var worker: Int64
    /// By the machine's monotonic clock, which all its processes share: after the lock was granted, before it was given back.
    var began: UInt64
    var ended: UInt64
    /// When the lock was asked for, and when its release had returned.
    var asked: UInt64 = 0
    var released: UInt64 = 0
}

extension [Hold] {
    /// For another process.
    func write(to path: String) throws {
        try withUnsafeBytes { try Data($0).write(to: URL(fileURLWithPath: path)) }
    }

    init(contentsOf path: String) throws {
        let data = try Data(contentsOf: URL(fileURLWithPath: path))
        self = data.withUnsafeBytes { bytes in
            (0..<bytes.count / MemoryLayout<Hold>.stride).map {
                bytes.loadUnaligned(fromByteOffset: $0 * MemoryLayout<Hold>.stride, as: Hold.self)
            }
        }
    }
}
