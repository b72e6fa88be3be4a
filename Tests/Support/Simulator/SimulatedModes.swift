import HistoryChecking
import RedisLocks

extension LockMode {
    /// The modes from which tasks choose. Their limits deliberately differ.
    static let tickets: [LockMode] = [
        .fair, .fair, .shared, .shared, .permits(of: 2), .permits(of: 3), .permits(2, of: 3),
    ]
    static let mixed = tickets + [.exclusive, .exclusive, .exclusive]
}

extension LockTerms {
    /// These terms in the given mode, or in the shared mode if the library refuses that one. Terms with several names
    /// stay plain.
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
    /// `nil` unless the request runs the queue script.
    var queuedTicket: LockTicket? {
        switch self {
        case .acquire(let request): request.kind.ticket
        case .reclaim(let request): request.kind.ticket
        case .extend(_, _, _, let kind), .release(_, _, let kind): kind.ticket
        default: nil
        }
    }
}
