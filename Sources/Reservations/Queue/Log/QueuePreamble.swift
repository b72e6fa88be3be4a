import Hiredis
import Logging
import Synchronization

extension RedisPreamble {
    /// Requires a master that can trim streams by position. It warns once if the server may evict keys, but accepts
    /// such a server, because the store has every request.
    static func queue(warning logger: Logger) -> RedisPreamble {
        let hasWarned = Atomic(false)
        let queries: [RedisCommand] = [RedisCommand("INFO", "server"), RedisCommand("INFO", "memory")]
        return RedisPreamble(commands: masterOnly.commands + queries) { replies in
            let info = ServerInfo(replies)
            if info.isOlder(than: 6, 2) {
                return RedisError(
                    .refused,
                    "The queue's server is Redis \(info["redis_version"] ?? ""), which cannot remove decided requests. "
                        + "Waiting lines need Redis 6.2 or newer.", isPermanent: true)
            }
            if case .possible(let settings) = info.eviction,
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
