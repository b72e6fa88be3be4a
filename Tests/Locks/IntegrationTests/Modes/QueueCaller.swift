import Reactor
import RedisLocks

/// One owner of a ticket or a plain lock, and the requests that it may send.
struct QueueCaller {
    var request: AcquireRequest

    init(_ request: AcquireRequest) { self.request = request }

    /// Creates a caller for the name "x".
    init(_ ticket: LockTicket = LockTicket(), channel: String = "", ttl: Int64 = 1000) throws {
        var generator = SystemEntropy()
        request = AcquireRequest(
            names: [try LockName("x")], owner: OwnerID(using: &generator), ttl: ttl, kind: .ticket(ticket))
        request.kind.ticket?.channel = channel
    }

    var take: NodeRequest { .acquire(request) }
    var tryOnce: NodeRequest { with { $0.mayWait = false }.take }
    var renew: NodeRequest { .extend(names: request.names, owner: request.owner, ttl: request.ttl, kind: request.kind) }
    var leave: NodeRequest { .release(names: request.names, owner: request.owner, kind: request.kind) }
    var giveWay: NodeRequest { with { $0.yields = true }.leave }
    var read: NodeRequest { .readQueue(request.names[0], isTracked: false) }
    /// The message that the server publishes when it admits this caller.
    var wakeUp: String { "\(request.kind.ticket?.channel ?? "") \(request.owner.bytes.text)" }

    /// - Parameter isReleased: whether the request only finds out if it could reclaim.
    func reclaim(from process: String, isReleased: Bool = false) -> NodeRequest {
        .reclaim(
            ReclaimRequest(
                names: request.names, owner: request.owner, kind: request.kind, token: 7,
                ttl: isReleased ? 0 : request.ttl, process: process))
    }

    func with(_ change: (inout LockTicket) -> Void) -> QueueCaller {
        guard var ticket = request.kind.ticket else { return self }
        var caller = self
        change(&ticket)
        caller.request.kind.ticket = ticket
        return caller
    }
}

extension NodeResponse {
    var grantedToken: Int64? { if case .reply(.granted(let top)) = self { top } else { nil } }
    var queuePlace: QueuePlace? { if case .reply(.queued(let place)) = self { place } else { nil } }
}
