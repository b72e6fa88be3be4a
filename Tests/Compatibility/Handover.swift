import RedisLocks

/// Replaces `Tests/Tools/LockWorker/Handover.swift` in the worker of a release whose library cannot detach a lease.
struct Handover {
    let client: Client
    let holder: String

    func run(on locks: RedisLocks) async throws {}
}
