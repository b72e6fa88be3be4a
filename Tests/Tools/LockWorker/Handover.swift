import RedisLocks
import TestSupport

/// Detaches a lease, and delivers its handle twice at the same moment, as a job queue may. Each copy resumes or releases it.
struct Handover {
    private enum Outcome {
        case resumed, released, refused, unknown
    }

    let client: Client
    let holder: String
    private let name: String = "detached:\(Int.random(in: 0..<4))"
    /// Short, because the worker's next turn waits for the handover.
    private let wait: Wait = .milliseconds(Int.random(in: 0..<8) == 0 ? 200 : 0)

    func run(on locks: RedisLocks) async throws {
        guard let (handle, deadline) = try await detachLease(on: locks) else { return }
        async let first = use(handle, on: locks, copy: 1)
        async let second = use(handle, on: locks, copy: 2)
        let outcomes: [Outcome] = try await [first, second]
        if outcomes == [.resumed, .resumed] { throw TestSupportError("A handle of \(name) has worked twice.") }
        if outcomes == [.refused, .refused], client.keepsEveryKey, .now < deadline {
            throw TestSupportError("The detached lock \(name) was lost before its time.")
        }
    }

    private func detachLease(on locks: RedisLocks) async throws -> (LockHandle, ContinuousClock.Instant)? {
        let id = client.recorder.begin(client: holder, names: [name])
        do {
            let lease = try await locks.acquire(name, wait: .upTo(.zero))
            client.recorder.granted(id, lease)
            client.recorder.releaseInvoked(id)
            return try? await (lease.detach(wait: wait), lease.deadline)
        } catch {
            guard error.code != .misconfigured else { throw error }
            client.recorder.unknown(id)
            return nil
        }
    }

    private func use(_ handle: LockHandle, on locks: RedisLocks, copy: Int) async throws -> Outcome {
        do {
            if Int.random(in: 0..<3) == 0 {
                try await locks.release(name, handle: handle, wait: wait)
                return .released
            }
            let run: Void? = try await client.recorder.withLease(client: "\(holder)-\(copy)", names: [name]) {
                try await locks.acquire(name, resuming: handle, wait: wait)
            } body: { _, _ in
                await Task.yield()
            }
            return run == nil ? .unknown : .resumed
        } catch let error as LockError where error.code != .misconfigured {
            return error.code == .leaseLost(.taken) ? .refused : .unknown
        }
    }
}
