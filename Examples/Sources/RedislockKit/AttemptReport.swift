import RedisLocks

/// The part of `redislock status` that describes the last run of a periodic job that actually started.
struct AttemptReport: Encodable, Sendable {
    let attempt: RunAttempt

    enum CodingKeys: String, CodingKey {
        case occurrence, holder, result
        case period = "period_ms"
        case started = "started_ms"
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(attempt.occurrence, forKey: .occurrence)
        try container.encode(attempt.period?.wholeMilliseconds, forKey: .period)
        try container.encode(attempt.started, forKey: .started)
        try container.encode(attempt.holderName, forKey: .holder)
        try container.encode(attempt.result.rawValue, forKey: .result)
    }

    var text: String {
        let holder = attempt.holderName.map { " by \(Printable.text($0))" } ?? ""
        let end = attempt.result == .unfinished ? "is still running, or was cut off" : attempt.result.rawValue
        return
            "last start: \(RunReport.time(attempt.started))\(holder), for occurrence \(attempt.occurrence); it \(end)"
    }
}
