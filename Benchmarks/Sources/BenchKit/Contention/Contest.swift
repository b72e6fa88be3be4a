import CRawRedis
import Foundation
import RedisLocks

/// Tasks of one process that all want one name.
struct Contest: Sendable {
    var locks: RedisLocks
    var name: String
    /// The number of the first of them.
    var firstWorker = 0
    var workers: Int
    /// For how long each keeps the lock; zero: it is given back at once.
    var hold: Duration = .zero
    /// Whether by `withLock`, instead of `acquire` and `release`.
    var hasBody = false

    /// The holds of all of them, unordered.
    func run(seconds: Double) async throws -> [Hold] {
        let end = raw_now_ns() + UInt64(seconds * 1e9)
        return try await withThrowingTaskGroup(of: [Hold].self) { group in
            for worker in 0..<workers { group.addTask { try await work(firstWorker + worker, until: end) } }
            return try await group.reduce(into: []) { $0 += $1 }
        }
    }

    private func work(_ worker: Int, until end: UInt64) async throws -> [Hold] {
        var holds: [Hold] = []
        while raw_now_ns() < end {
            if hasBody {
                holds.append(
                    try await locks.withLock(name, ttl: Context.ttl, wait: Self.wait) { try await keep($0, as: worker) }
                )
            } else {
                let lease = try await locks.acquire(name, ttl: Context.ttl, wait: Self.wait)
                holds.append(try await keep(lease, as: worker))
                try await lease.release()
            }
        }
        return holds
    }

    private static let wait = Wait.upTo(.seconds(60))

    @inline(__always)  // A frame of the harness would be counted as the library's.
    private func keep(_ lease: Lease, as worker: Int) async throws -> Hold {
        let began = raw_now_ns()
        if hold > .zero { try await Task.sleep(for: hold, tolerance: .zero) }
        return Hold(token: lease.fencingToken, worker: Int64(worker), began: began, ended: raw_now_ns())
    }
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
