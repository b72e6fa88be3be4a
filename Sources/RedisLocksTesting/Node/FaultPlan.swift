import RedisLocks

/// The injected faults that are still active, and the requests to which they apply.
struct FaultPlan: Sendable {
    struct Entry: Sendable {
        var fault: Fault
        var kinds: Set<RequestKind>
        /// If set, the fault affects only renewals of this owner's lease.
        var owner: OwnerID?
        /// How many more requests are affected, or `nil` if the fault lasts until the server is healed.
        var remaining: Int?
        var id: UInt64
    }

    private var entries: [Entry] = []
    private var lastID: UInt64 = 0

    mutating func add(_ fault: Fault, kinds: Set<RequestKind>, times: Int?) {
        entries.append(entry(fault, kinds, times: times))
    }

    /// Adds a fault that takes precedence over all others. Returns the id to pass to ``remove(_:)``.
    mutating func addFirst(_ fault: Fault, extending owner: OwnerID) -> UInt64 {
        let entry = entry(fault, [.extend], owner: owner)
        entries.insert(entry, at: 0)
        return entry.id
    }

    private mutating func entry(
        _ fault: Fault, _ kinds: Set<RequestKind>, owner: OwnerID? = nil, times: Int? = nil
    ) -> Entry {
        lastID += 1
        return Entry(fault: fault, kinds: kinds, owner: owner, remaining: times, id: lastID)
    }

    mutating func remove(_ id: UInt64) {
        entries.removeAll { $0.id == id }
    }

    mutating func clear() {
        entries = []
    }

    /// Returns the first fault that matches this request, and counts one use of it.
    mutating func take(for request: NodeRequest) -> Fault? {
        index(for: request).map { take(at: $0) }
    }

    var hasOutage: Bool { entries.contains { $0.fault == .unreachable } }

    /// Returns whether the request's fault is `unreachable`, and if so counts one use of it.
    mutating func takeOutage(for request: NodeRequest) -> Bool {
        guard let index = index(for: request), entries[index].fault == .unreachable else { return false }
        _ = take(at: index)
        return true
    }

    private func index(for request: NodeRequest) -> Int? {
        entries.firstIndex { $0.fits(request) && $0.remaining != 0 }
    }

    private mutating func take(at index: Int) -> Fault {
        let fault = entries[index].fault
        if let remaining = entries[index].remaining {
            entries[index].remaining = remaining - 1
            if remaining <= 1 { entries.remove(at: index) }
        }
        return fault
    }
}

extension FaultPlan.Entry {
    fileprivate func fits(_ request: NodeRequest) -> Bool {
        guard kinds.contains(request.kind) else { return false }
        guard let owner else { return true }
        return request.kind == .extend && request.owner == owner
    }
}

extension NodeRequest {
    package var kind: RequestKind {
        switch self {
        case .acquire: .acquire
        case .extend: .extend
        case .reclaim(let request): request.ttl > 0 ? .extend : .release
        case .release: .release
        case .inspect, .look, .readQueue, .occurrence, .readHolder, .readOwner, .lastRun, .lastAttempt, .account,
            .firstStart, .scan:
            .inspect
        case .breakLock: .breakLock
        case .findTokens, .initialize: .initialize
        case .raise, .propose, .align: .raise
        case .ping, .checkReplicas, .checkDurability: .ping
        }
    }

    /// Whether the server should notify the client when the request's keys change.
    package var isTracked: Bool {
        switch self {
        case .acquire(let request): request.isTracked
        case .look: true
        case .readQueue(_, let isTracked): isTracked
        default: false
        }
    }

    /// Whether the reply includes the server's time.
    package var tellsTime: Bool {
        switch self {
        case .acquire, .extend, .reclaim, .ping, .propose: true
        default: false
        }
    }

    /// Returns the request with the channel on which its ticket's admission should be published.
    package func naming(channel: String) -> NodeRequest {
        guard case .acquire(var request) = self else { return self }
        request.kind.ticket?.channel = channel
        return .acquire(request)
    }

    /// The owner value with which the request acquires, renews or releases a lock.
    var owner: OwnerID? {
        switch self {
        case .acquire(let request): request.owner
        case .reclaim(let request): request.owner
        case .extend(_, let owner, _, _), .release(_, let owner, _): owner
        default: nil
        }
    }

    package var names: [LockName] {
        switch self {
        case .acquire(let request): request.names
        case .reclaim(let request): request.names
        case .extend(let names, _, _, _), .release(let names, _, _), .propose(_, let names): names
        case .inspect(let name, _), .look(let name), .breakLock(let name), .raise(let name, _): [name]
        case .readOwner(let name), .account(let name, _, _), .firstStart(let name, _, _): [name]
        case .readQueue(let name, _), .readHolder(let name, _), .lastRun(let name, _), .lastAttempt(let name, _, _):
            [name]
        case .occurrence(let occurrence): [occurrence.name]
        case .align(let names, _, _): names
        case .findTokens, .initialize, .ping, .checkReplicas, .checkDurability, .scan: []
        }
    }
}
