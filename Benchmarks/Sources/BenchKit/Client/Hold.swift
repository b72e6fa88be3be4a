import Foundation

/// One hold of the lock. It has only integer fields, so that processes can exchange it as raw bytes in files.
struct Hold: Sendable, Equatable {
    var token: Int64
    /// The worker's number, which is unique across processes.
    var worker: Int64
    /// The times after the grant and before the release, on the monotonic clock that all processes share.
    var began: UInt64
    var ended: UInt64
    /// The times at which the lock was requested, and at which its release returned.
    var asked: UInt64 = 0
    var released: UInt64 = 0
}

extension [Hold] {
    /// Writes the holds for another process to read.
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
