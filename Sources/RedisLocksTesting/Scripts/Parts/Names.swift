import RedisLocks

/// The model of `Parts/names.lua`.
extension InMemoryRedis {
    static func holderName(_ value: [UInt8]) -> String? { HolderName.read(from: value.dropFirst(OwnerID.length)) }

    /// Returns the refusal if others hold any of the names.
    func checkNames(_ names: [LockName], owner: OwnerID, at now: WallTime) throws(ScriptError) -> NodeReply? {
        var waits: [Int64] = []
        var holder: String?
        var hasQueue = false
        for name in names {
            guard let value = try get(name.bytes, at: now), value != owner.bytes else { continue }
            waits.append(remaining(name.bytes, at: now))
            holder = Self.holderName(value) ?? holder
            hasQueue = names.count == 1 && value.starts(with: Self.gatePrefix)
        }
        guard !waits.isEmpty else { return nil }
        let wait: Int64? = waits.contains(-1) ? nil : waits.max()
        return hasQueue ? .heldByTickets(remaining: wait) : .held(remaining: wait, by: holder)
    }
}
