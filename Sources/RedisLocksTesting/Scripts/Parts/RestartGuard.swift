import RedisLocks

/// The fields of the hash in which the restart guard records a server's start.
enum Boot {
    static let process = Array("rid".utf8)
    static let since = Array("since".utf8)
    /// The run_id of a durable server after a restart. The new process keeps voting with the earlier record.
    static let kept = Array("kept".utf8)
    /// Equal to `process` if a client has declared the server durable.
    static let durable: [UInt8] = Array("durable".utf8)
    static let state = Array("state".utf8)
    static let pauseEnd = Array("pause_end".utf8)
    static let reclaim: [UInt8] = Array("reclaim".utf8)
}

/// The model of `Parts/restart_guard.lua`.
extension InMemoryRedis {
    var bootKey: [UInt8] { Array(keyspace.bootKey.utf8) }

    func bootField(_ field: [UInt8], at now: WallTime) throws(ScriptError) -> String {
        String(decoding: try hash(bootKey, at: now)[field] ?? [], as: UTF8.self)
    }

    /// Returns the refusal, if there is one.
    mutating func checkRestart(_ request: AcquireRequest, at now: WallTime) throws(ScriptError) -> NodeReply? {
        let rule: RestartRule = request.restartRule(forProcess: processID.hashValue)
        var left: Int64 = 0
        if rule.quarantine > 0 {
            left = try updateQuarantine(length: rule.quarantine, isDurable: request.isDurable, at: now)
        }
        let pause: Int64 = try restOfPause(rule, at: now)
        if pause > left, pause <= BootRecord.farthestPauseEnd { left = pause }
        return left > 0 ? .quarantined(remaining: left) : nil
    }

    private func restOfPause(_ rule: RestartRule, at now: WallTime) throws(ScriptError) -> Int64 {
        if let known = rule.knownPause { return known }
        return (Int64(try bootField(Boot.pauseEnd, at: now)) ?? 0) - now.milliseconds
    }
}
