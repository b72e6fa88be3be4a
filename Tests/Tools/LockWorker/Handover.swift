import RedisLocks
import TestSupport

/// Detaches a lease, and delivers its handle twice at the same moment, as a job queue may.
struct Handover {
    let client: Client
    let holder: String
    private let name: String = "detached:\(Int.random(in: 0..<4))"

    func run(on locks: RedisLocks) async throws {
        guard let handle = try await detachLease(on: locks) else { return }
        async let first = resume(handle, on: locks, copy: 1)
        async let second = resume(handle, on: locks, copy: 2)
        if try await [first, second] == [true, true] {
            throw TestSupportError("A handle of \(name) has worked twice.")
        }
    }

    private func detachLease(on locks: RedisLocks) async throws -> LockHandle? {
        let id = client.recorder.begin(client: holder, names: [name])
        do {
            let lease = try await locks.acquire(name, wait: .upTo(.zero))
            client.recorder.granted(id, lease)
            client.recorder.releaseInvoked(id)
            return try? await lease.detach()
        } catch  where error.code != .misconfigured {
            client.recorder.unknown(id)
            return nil
        }
    }

    private func resume(_ handle: LockHandle, on locks: RedisLocks, copy: Int) async throws -> Bool {
        do {
            return try await client.recorder.withLease(client: "\(holder)-\(copy)", names: [name]) {
                try await locks.acquire(name, resuming: handle)
            } body: { _, _ in
                await Task.yield()
            } != nil
        } catch let error as LockError where error.code != .misconfigured {
            return false
        }
    }
}
