import RedisLocks
import RedisLocksTesting
import TestSupport

/// Support for Redlock nodes, which keep the tokens that they have accepted in lanes.
extension ConformanceRun {
    func raise(_ name: LockName, to token: Int64, runID: String) throws {
        let process = Lanes.process(Array(runID.utf8), isGuarded: true).text
        // The server refuses this if the key has another type.
        let command = ["ZADD", Keyspace.unprefixed.lanesKey, "XX", "GT", "CH", "\(token)", "\(process):\(name.lane)"]
        guard try server.send(command) == .integer(1),
            case .lanes(var lanes)? = model.entry(Array(Keyspace.unprefixed.lanesKey.utf8), at: now)?.value
        else { return }
        lanes[name.lane] = token
        model.set(Array(Keyspace.unprefixed.lanesKey.utf8), to: InMemoryRedis.Entry(.lanes(lanes)))
    }
}

extension Lanes {
    /// Parses the lanes from the output of the dump script.
    init(_ list: [TestReply]) throws {
        let texts = list.map(\.description)
        guard texts.count >= 2, let first = Int64(texts[1]) else {
            throw TestSupportError("The lanes are not understood.")
        }
        self.init(process: Array(texts[0].utf8), first: first)
        for index in stride(from: 2, to: texts.count, by: 2) {
            guard let lane = Int(texts[index]), let token = Int64(texts[index + 1]) else {
                throw TestSupportError("The lane \(texts[index]) is not understood.")
            }
            self[lane] = token
        }
    }
}
