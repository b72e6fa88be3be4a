import RedisLocks
import TestSupport

@testable import RedisLocksTesting

/// Describes a server's data as lines that are equal for a real server and the in-memory one: all keys with their
/// expiries, all strings, and the tickets of one name in order. It omits the tokens' values, which show in the replies.
enum QueueDump {
    private static let script = """
        local lines = {}
        local function add(...)
          local words = {...}
          for i, word in ipairs(words) do
            words[i] = type(word) == 'number' and string.format('%.0f', word) or tostring(word)
          end
          lines[#lines + 1] = table.concat(words, ' ')
        end
        for _, key in ipairs(redis.call('KEYS', '*')) do
          add(key, redis.call('PEXPIRETIME', key), redis.call('TYPE', key).ok == 'string' and redis.call('GET', key) or '')
        end
        if redis.call('EXISTS', KEYS[2]) == 1 then
          local q = cjson.decode(redis.call('HGET', KEYS[2], 'queue'))
          add('queue', q.gate or '', q.number, q.admitted, q.weight, q.explicit)
          add('sizes', q.count, redis.call('HLEN', KEYS[2]) - 1, redis.call('ZCARD', KEYS[4]) - 1)
          for rank, id in ipairs(redis.call('ZRANGE', KEYS[3], 0, -2)) do
            local t = cjson.decode(redis.call('HGET', KEYS[2], id))
            add(rank, id, t.weight, t.limit, t.role, t.metadata, t.number, t.attempt, t.channel,
              redis.call('ZSCORE', KEYS[4], id) + 0, t.admitted or false, t.yielded or false, t.token or 0)
          end
        end
        return lines
        """

    static func lines(of server: RedisTestServer, name: LockName) throws -> Set<String> {
        let reply = try server.send(["EVAL", script, "4"] + Keyspace.queueKeys(of: name))
        guard case .array(let lines) = reply else { throw TestSupportError("The dump failed: \(reply)") }
        return Set(lines.map(\.description))
    }

    static func lines(of model: InMemoryRedis, name: LockName, at now: WallTime) -> Set<String> {
        var all: [String] = []
        for (key, entry) in model.keys(at: now) {
            let expiry = entry.expiry ?? -1
            switch entry.value {
            case .string(let value): all.append("\(key.text) \(expiry) \(value.text)")
            case .queue(let queue):
                all += Keyspace.queueKeys(of: name).dropFirst().map { "\($0) \(expiry) " } + lines(of: queue)
            default: all.append("\(key.text) \(expiry) ")
            }
        }
        return Set(all)
    }

    private static func lines(of queue: TicketQueue) -> [String] {
        let count = queue.members.count
        let weight = queue.admitted.reduce(0) { $0 + $1.ticket.weight }
        let explicit = queue.members.count { $0.ticket.role != .plain }
        let tickets = zip(1..., queue.members).map { rank, member in
            let ticket = member.ticket
            return """
                \(rank) \(member.owner.bytes.text) \(ticket.weight) \(ticket.limit) \(ticket.role.rawValue) \
                \(ticket.metadata) \(ticket.number) \(ticket.attempt) \(ticket.channel) \
                \(member.expiry) \(member.isAdmitted) \(member.hasYielded) \(member.token ?? 0)
                """
        }
        return tickets + [
            "queue \(queue.gate?.text ?? "") \(queue.lastNumber) \(queue.admitted.count) \(weight) \(explicit)",
            "sizes \(count) \(count) \(count)",
        ]
    }
}
