import RedisLocks

/// The handles of detached leases, on their way through a job queue that delivers each of them twice.
struct SimulatedHandles {
    typealias Delivery = (name: LockName, handle: LockHandle)

    private var deliveries: [Delivery] = []

    mutating func post(_ handle: LockHandle, of name: LockName) { deliveries += [(name, handle), (name, handle)] }

    /// The newest first, because most of the older ones have expired.
    mutating func next() -> Delivery? { deliveries.popLast() }
}
