/// The model of `Parts/reclaim_window.lua`.
extension InMemoryRedis {
    func mayReclaim(from process: String, at now: WallTime) throws(ScriptError) -> Bool {
        let window: String = try bootField(Boot.reclaim, at: now)
        guard window.hasPrefix("\(process) "), let end = Int64(window.dropFirst(process.count + 1)) else {
            return false
        }
        return now.milliseconds < min(end, Int64(try bootField(Boot.pauseEnd, at: now)) ?? 0)
    }
}
