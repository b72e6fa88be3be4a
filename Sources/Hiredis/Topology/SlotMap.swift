/// Which master of a Cluster serves which slot.
package struct SlotMap: Sendable, Equatable {
    /// All masters that have had a slot in this map, in the order of their first slots.
    package private(set) var masters: [RedisURL.Endpoint] = []
    package private(set) var replicas: [RedisURL.Endpoint] = []
    /// Whether a master was left out because its address is unknown.
    package private(set) var hasUnknownMaster = false
    /// The ids of all masters and replicas. A proxy may report none.
    private(set) var serverIDs: Set<String> = []
    /// Each slot's index into `masters`; -1 for a slot that nobody serves.
    private var owners = [Int16](repeating: -1, count: HashSlot.count)

    static let command = RedisCommand("CLUSTER", "SLOTS")

    package init() {}

    /// Reads the reply to `CLUSTER SLOTS`; `nil` for anything else.
    package init?(_ reply: RedisValue, from sender: RedisURL.Endpoint) {
        guard let rows = reply.array else { return nil }
        var ranges: [(slots: ClosedRange<Int>, servers: [RedisURL.Endpoint])] = []
        for row in rows {
            guard let row = row.array, row.count >= 3, let first = row[0].integer, let last = row[1].integer,
                first >= 0, first <= last, last < HashSlot.count
            else { return nil }
            serverIDs.formUnion(row.dropFirst(2).compactMap(Self.serverID))
            let servers = row.dropFirst(2).map { Self.server($0)?.relative(to: sender) }
            if servers[0]?.isUnknown == true { hasUnknownMaster = true }
            // A master that has failed may have no address left.
            guard servers[0]?.isUnknown == false else { continue }
            ranges.append((Int(first)...Int(last), servers.compactMap(\.self).filter { !$0.isUnknown }))
        }
        for (slots, servers) in ranges.sorted(by: { $0.slots.lowerBound < $1.slots.lowerBound }) {
            assign(slots, to: servers[0])
            for replica in servers.dropFirst() where !replicas.contains(replica) { replicas.append(replica) }
        }
    }

    private static func server(_ value: RedisValue) -> RedisURL.Endpoint? {
        guard let fields = value.array, fields.count >= 2 else { return nil }
        return RedisURL.Endpoint(host: fields[0].string ?? "", port: fields[1].integer.flatMap { Int(exactly: $0) })
    }

    private static func serverID(_ value: RedisValue) -> String? {
        guard let id = value.array?.dropFirst(2).first?.string, !id.isEmpty else { return nil }
        return id
    }

    func sharedServerCount(with other: SlotMap) -> Int { serverIDs.intersection(other.serverIDs).count }

    /// Whether the two maps certainly describe different Clusters.
    func isForeign(to other: SlotMap) -> Bool {
        !serverIDs.isEmpty && !other.serverIDs.isEmpty && serverIDs.isDisjoint(with: other.serverIDs)
    }

    /// Whether `other` describes this Cluster beyond doubt. A few common ids do not show that, because a server that
    /// leaves may take its id to another Cluster.
    func recognizes(_ other: SlotMap) -> Bool {
        guard !serverIDs.isEmpty, !other.serverIDs.isEmpty else { return true }
        let shared = sharedServerCount(with: other)
        if shared * 2 > serverIDs.count { return true }
        // Servers hear of replicas at different times. A single master proves nothing, because it may have left alone.
        return masters.count > 1 && shared >= masters.count && hasSameOwners(as: other)
    }

    /// How many masters still have all their slots in `other`.
    func intactMasterCount(in other: SlotMap) -> Int {
        let movedSlots = owners.indices.filter { master(of: $0) != other.master(of: $0) }
        return masters.count - Set(movedSlots.compactMap(master)).count
    }

    package func master(of slot: Int) -> RedisURL.Endpoint? {
        owners[slot] < 0 ? nil : masters[Int(owners[slot])]
    }

    /// Explains why `slot` has no master, or with `nil`, why no slot has one.
    package func whyUnserved(_ slot: Int?) -> String {
        if hasUnknownMaster { return RedisURL.Endpoint.unknownAdvice }
        return "no server of the Cluster serves \(slot.map { "slot \($0)" } ?? "any slot")"
    }

    package mutating func assign(_ slots: ClosedRange<Int>, to master: RedisURL.Endpoint) {
        if !masters.contains(master), masters.count < HashSlot.count { masters.append(master) }
        guard let place = masters.firstIndex(of: master) else { return }
        for slot in slots { owners[slot] = Int16(place) }
    }

    /// Whether the same masters serve the same slots, whatever replicas there are.
    package func hasSameOwners(as other: SlotMap) -> Bool { masters == other.masters && owners == other.owners }
}
