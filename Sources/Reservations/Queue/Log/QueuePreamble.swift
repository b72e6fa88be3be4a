import Hiredis
import Logging
import Synchronization

extension RedisPreamble {
    /// Requires a master, and warns once if the server may evict keys. Such a server is still accepted, because the
    /// store has every request.
    static func queue(warning logger: Logger) -> RedisPreamble {
        let hasWarned = Atomic(false)
        return RedisPreamble(commands: masterOnly.commands + [RedisCommand("INFO", "memory")]) { replies in
            if case .possible(let settings) = ServerInfo(replies).eviction,
                !hasWarned.exchange(true, ordering: .relaxed)
            {
                logger.warning(
                    "The queue's server may evict keys, which would delay buyers; set `maxmemory-policy noeviction`",
                    metadata: ["settings": "\(settings)"])
            }
            return masterOnly.verify(replies)
        }
    }
}
