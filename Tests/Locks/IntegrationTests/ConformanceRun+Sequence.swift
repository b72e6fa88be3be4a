import RedisLocks
import RedisLocksTesting
import TestSupport

/// Support for single nodes, whose tokens come from a stream that reads the server's clock itself.
extension ConformanceRun {
    /// Sets the model's clock so that the model issues the same token as the server did, if that is possible.
    func setTime(fromSequence reply: NodeResponse, block: Int64) {
        guard case .reply(.granted(let top)) = reply,
            case .stream(let last)? = model.entry(Array(Keyspace.unprefixed.sequenceKey.utf8), at: now)?.value
        else { return }
        // A token is the first of its millisecond if the clock has advanced, or if the previous millisecond's tokens
        // are used up. If the sequence is ahead of the clock, the second reason applies.
        let first = top - block + 1
        let isNew = first % 1000 == 0 && first / 1000 > last.milliseconds && first < now.microseconds + 1_000_000_000
        now = isNew ? WallTime(microseconds: first) : min(now, WallTime(microseconds: last.milliseconds * 1000))
    }

    func advance(_ key: String, to id: StreamID) throws {
        // The server refuses this if the sequence is already past `id`, or if the key has another type.
        guard case .text = try server.send(["XADD", key, "MAXLEN", "0", "\(id.milliseconds)-\(id.index)", "", ""])
        else {
            return
        }
        let expiry = model.entry(Array(key.utf8), at: now)?.expiry
        model.set(Array(key.utf8), to: InMemoryRedis.Entry(.stream(last: id), expiry: expiry))
    }
}

extension StreamID {
    init(_ text: String) {
        let parts = text.split(separator: "-").compactMap { Int64($0) }
        self.init(milliseconds: parts.first ?? 0, index: parts.last ?? 0)
    }
}
