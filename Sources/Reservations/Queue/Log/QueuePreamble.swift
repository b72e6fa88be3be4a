import Hiredis
import Logging
import Synchronization

/// What the last handshake has shown of the queue's server.
final class QueueServerVersion: Sendable {
    let isTooOld: Atomic<Bool> = Atomic(false)
}

extension RedisPreamble {
    /// Requires a master that can trim streams by position. It warns once if the server may evict keys, but accepts
    /// such a server, because the store has every request.
    static func queue(warning logger: Logger, noting version: QueueServerVersion) -> RedisPreamble {
        let hasWarned = Atomic(false)
        let queries: [RedisCommand] = [RedisCommand("INFO", "server"), RedisCommand("INFO", "memory")]
        return RedisPreamble(commands: masterOnly.commands + queries) { replies in
            let info = ServerInfo(replies)
            let isTooOld: Bool = info.isOlder(than: 6, 2)
            version.isTooOld.store(isTooOld, ordering: .relaxed)
            if isTooOld {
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
