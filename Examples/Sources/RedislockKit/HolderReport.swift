import RedisLocks

/// The part of `redislock status` that describes a holder in a queued mode.
struct HolderReport: Encodable, Sendable {
    static let header = ["TOKEN", "MODE", "PERMITS", "EXPIRES IN", "HOLDER", "METADATA"]

    let holder: LockStatus.Holder

    enum CodingKeys: String, CodingKey {
        case token, mode, permits, limit, metadata, holder
        case remainingMilliseconds = "remaining_ms"
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(holder.fencingToken, forKey: .token)
        try container.encode(holder.mode.rawValue, forKey: .mode)
        try container.encode(holder.name, forKey: .holder)
        try container.encode(holder.permits, forKey: .permits)
        try container.encode(holder.limit, forKey: .limit)
        try container.encode(holder.metadata, forKey: .metadata)
        try container.encode(holder.remaining.wholeMilliseconds, forKey: .remainingMilliseconds)
    }

    var row: [String] {
        let permits = holder.mode == .semaphore ? holder.limit.map { "\(holder.permits) of \($0)" } : nil
        return [
            "\(holder.fencingToken)", holder.mode.rawValue, permits ?? "", holder.remaining.forPeople,
            Printable.text(holder.name ?? ""), Printable.text(holder.metadata ?? ""),
        ]
    }
}
