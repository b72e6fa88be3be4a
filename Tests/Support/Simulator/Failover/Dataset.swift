import RedisLocks
import RedisLocksTesting

/// The data that a server replicates, with its replication id and offset.
struct Dataset {
    /// `master_replid`.
    var term: String
    var offset = 0
    /// The end of the pause of each term.
    var pauseEnds: [String: Int64] = [:]
    /// The lock keys and their token stream. A Cluster uses one entry for each hash tag, and other servers use one for
    /// all names.
    var tags = [InMemoryRedis](repeating: InMemoryRedis(runID: []), count: Dataset.names.count)

    /// Each name is its own hash tag.
    static let names = SimulationCatalogue.names
    static let streamKey = Array(Keyspace.unprefixed.sequenceKey.utf8)

    static func tag(of name: LockName) -> Int { SimulationCatalogue.index(of: [name]) }

    /// A master deletes keys that have expired by its own clock, even on replicas whose clocks are behind.
    mutating func expire(in tag: Int, at now: WallTime) {
        for key in SimulationCatalogue.lockKeys where tags[tag].entry(key, at: now) == nil {
            tags[tag].delete(key, at: now)
        }
    }
}
