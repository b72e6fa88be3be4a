import RedisLocks

/// A line of `redislock leader`.
struct LeaderReport: Encodable {
    let key: String
    let leader: Leader?

    enum CodingKeys: CodingKey {
        case key, token, metadata
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(key, forKey: .key)
        try container.encode(leader?.fencingToken, forKey: .token)
        try container.encode(leader?.metadata, forKey: .metadata)
    }

    var text: String { leader.map { "\($0.fencingToken) \(Printable.text($0.metadata))" } ?? "none" }
}
