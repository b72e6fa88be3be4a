import RedisLocks

/// The handles of detached leases, on their way through a job queue that delivers each of them twice.
struct SimulatedHandles {
    typealias Delivery = (name: LockName, handle: LockHandle)

    private var deliveries: [Delivery] = []
    private var detached: Set<LockHandle> = []
    private var resumed: Set<LockHandle> = []
    /// A delayed request of the lease itself has reached a server after the detach, and may have written the handle again.
    private var rewritten: Set<LockHandle> = []

    mutating func post(_ handle: LockHandle, of name: LockName) {
        detached.insert(handle)
        deliveries += [(name, handle), (name, handle)]
    }

    /// The newest first, because most of the older ones have expired.
    mutating func next() -> Delivery? { deliveries.popLast() }

    mutating func executed(_ request: AcquireRequest) {
        guard !detached.isEmpty, request.handle == nil else { return }
        let handle = LockHandle(of: request.owner)
        if detached.contains(handle) { rewritten.insert(handle) }
    }

    /// Returns whether the handle has worked before, although nothing has written it again.
    mutating func isResumedTwice(_ handle: LockHandle) -> Bool {
        !resumed.insert(handle).inserted && !rewritten.contains(handle)
    }
}
