import HistoryChecking
import RedisLocks

extension LockMode {
    /// What tasks choose from. The limits disagree.
    static let tickets: [LockMode] = [
        .fair, .fair, .shared, .shared, .permits(of: 2), .permits(of: 3), .permits(2, of: 3),
    ]
    static let mixed = tickets + [.exclusive, .exclusive, .exclusive]
}

extension LockTerms {
    /// The same in that mode, or as a reader where the library refuses it. Several names have no modes.
    func with(_ mode: LockMode, nodes: Int) -> LockTerms {
        guard names.count == 1 else { return self }
        var terms = self
        do {
            try mode.apply(to: &terms, nodes: nodes)
            return terms
        } catch {
            precondition(mode != .shared, "A reader is refused: \(error)")
            return with(.shared, nodes: nodes)
        }
    }

    var share: LockShare { kind.ticket.map { LockShare($0.weight, of: $0.limit) } ?? .whole }
}

extension NodeRequest {
    /// `nil` unless it runs the script of the queue.
    var queuedTicket: LockTicket? {
        switch self {
        case .acquire(let request): request.kind.ticket
        case .extend(_, _, _, let kind), .release(_, _, let kind): kind.ticket
        default: nil
        }
    }
}
