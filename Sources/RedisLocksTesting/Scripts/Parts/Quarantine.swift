import RedisLocks

/// The model of `Parts/quarantine.lua`.
extension InMemoryRedis {
    /// Brings the boot record up to date, and returns the ms that are left of the quarantine.
    mutating func updateQuarantine(length: Int64, isDurable: Bool, at now: WallTime) throws(ScriptError) -> Int64 {
        let boot: [[UInt8]: [UInt8]] = try hash(bootKey, at: now)
        var process: [UInt8]? = boot[Boot.process]
        var age: Double = boot[Boot.since].flatMap(Lua.number).map { Double(now.milliseconds) - $0 } ?? -1
        let hasRestarted: Bool = process != runID
        if age < 0 || (hasRestarted && !isDurable) {
            (process, age) = (runID, 0)
            try setField(Boot.process, of: bootKey, to: runID, at: now)
            try setField(Boot.since, of: bootKey, to: Array("\(now.milliseconds)".utf8), at: now)
        } else if hasRestarted, boot[Boot.kept] != runID {
            try setField(Boot.kept, of: bootKey, to: runID, at: now)
        }
        if isDurable, let process, boot[Boot.durable] != process {
            try setField(Boot.durable, of: bootKey, to: process, at: now)
        }
        return age < Double(length) ? Int64(Double(length) - age) : 0
    }
}
