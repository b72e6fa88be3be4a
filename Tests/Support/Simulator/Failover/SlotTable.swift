import Hiredis
import RedisLocks
import RedisLocksTesting

/// Records which shard of a Cluster owns each of the simulation's hash tags, and migrates slots key by key.
final class SlotTable {
    let shards: [ReplicaGroup]
    /// The index in `shards` of each tag's owner.
    private var owners: [Int]
    private var targets: [Int: Int] = [:]

    private static let slots = Dataset.names.map { HashSlot.of($0.bytes) }

    init(_ shards: [ReplicaGroup]) {
        self.shards = shards
        owners = Dataset.names.indices.map { $0 % shards.count }
    }

    /// `CLUSTER SLOTS`. Each shard also owns a slot that contains no name.
    func map(master: (ReplicaGroup) -> ReplicatingServer) -> SlotMap {
        var map = SlotMap()
        for (slot, shard) in shards.enumerated() { map.assign(slot...slot, to: master(shard).address) }
        for (slot, owner) in zip(Self.slots, owners) { map.assign(slot...slot, to: master(shards[owner]).address) }
        return map
    }

    /// The error with which the server refuses the script, or `nil` if it runs the script.
    func redirection(of request: NodeRequest, tag: Int, isAsking: Bool, at server: ReplicatingServer) -> NodeFailure? {
        func error(_ code: String, to other: ReplicatingServer) -> NodeFailure {
            NodeFailure(RedisServerError("\(code) \(Self.slots[tag]) \(other.label):6379"))
        }
        let (owner, target) = (shards[owners[tag]], targets[tag].map { shards[$0] })
        let keys = Self.keys(of: request, tag: tag)
        let present = keys.count { server.data.tags[tag].entry($0, at: server.wall) != nil }
        let tryAgain = NodeFailure(RedisServerError("TRYAGAIN Multiple keys request during rehashing of slot"))
        if server.master == nil, owner.servers.contains(where: { $0 === server }) {
            guard let target, present < keys.count else { return nil }
            return present > 0 ? tryAgain : error("ASK", to: target.leader)
        }
        guard isAsking, target?.leader === server else { return error("MOVED", to: owner.leader) }
        return keys.count > 1 && present < keys.count ? tryAgain : nil
    }

    private static func keys(of request: NodeRequest, tag: Int) -> [[UInt8]] {
        switch request {
        case .acquire, .align: [Dataset.names[tag].bytes, Dataset.streamKey]
        default: [Dataset.names[tag].bytes]
        }
    }

    // MARK: Moving

    func beginMove(of tag: Int) { targets[tag] = (owners[tag] + 1) % shards.count }

    /// `MIGRATE`, which sends a key's remaining time to live and not its expiry time.
    func migrate(_ key: [UInt8], of tag: Int) {
        guard let target = targets[tag].map({ shards[$0].leader }) else { return }
        let source = shards[owners[tag]].leader
        let (here, there) = (source.wall, target.wall)
        let found = source.data.tags[tag].entry(key, at: here)
        source.write { _ = $0.tags[tag].delete(key, at: here) }
        guard var entry = found else { return }
        entry.expiry = entry.expiry.map { $0 - here.milliseconds + there.milliseconds }
        target.write { $0.tags[tag].set(key, to: entry) }
    }

    /// Migrates the remaining keys, and gives the slot to the target.
    func finishMove(of tag: Int) {
        for key in [Dataset.names[tag].bytes, Dataset.streamKey] { migrate(key, of: tag) }
        owners[tag] = targets.removeValue(forKey: tag) ?? owners[tag]
    }
}
