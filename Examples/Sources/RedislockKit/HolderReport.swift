import RedisLocks

/// What `redislock status` says of one who holds a lock by a ticket.
struct HolderReport: Encodable, Sendable {
    static let header = ["TOKEN", "MODE", "PERMITS", "EXPIRES IN", "METADATA"]

    let holder: LockStatus.Holder

    private enum Mode: String, Encodable {
        case exclusive, shared, semaphore, leader
    }

    private var mode: Mode {
        switch holder.limit {
        case nil: .shared
        case 1: holder.metadata == nil ? .exclusive : .leader
        default: .semaphore
        }
    }

    enum CodingKeys: String, CodingKey {
        case token, mode, permits, limit, metadata
        case remainingMilliseconds = "remaining_ms"
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(holder.fencingToken, forKey: .token)
        try container.encode(mode, forKey: .mode)
        try container.encode(holder.permits, forKey: .permits)
        try container.encode(holder.limit, forKey: .limit)
        try container.encode(holder.metadata, forKey: .metadata)
        try container.encode(holder.remaining.wholeMilliseconds, forKey: .remainingMilliseconds)
    }

    var row: [String] {
        let permits = mode == .semaphore ? holder.limit.map { "\(holder.permits) of \($0)" } : nil
        return [
            "\(holder.fencingToken)", mode.rawValue, permits ?? "", holder.remaining.forPeople,
            Printable.text(holder.metadata ?? ""),
        ]
    }
}
