import RedisLocks

/// The model of `Parts/term.lua`.
extension InMemoryRedis {
    /// Returns the refusal, if there is one.
    func checkTerm(_ known: Term?, at now: WallTime) -> NodeReply? {
        guard let known else { return nil }
        guard known.id == term else { return .otherTerm }
        let left: Int64 = known.pauseEnd - now.milliseconds
        return left > 0 ? .quarantined(remaining: left) : nil
    }
}
