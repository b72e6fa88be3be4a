/// Chooses among the responses of servers that were asked for the slot map. It has no sockets and no clock.
///
/// Any address may have passed to another Cluster. So a map that the client does not recognize wins only when all servers
/// have responded or failed, and none has shown a closer one.
struct SlotMapChoice {
    typealias Response = Result<SlotMap, RedisError>

    /// The result if no further server responds.
    private(set) var best: Response?
    /// Whether no further response can change ``best``.
    private(set) var isFinal: Bool = false

    private let known: SlotMap

    /// - Parameter known: the client's map, if it has one.
    init(known: SlotMap?) {
        self.known = known ?? SlotMap()
    }

    mutating func record(_ response: Response) {
        // A server that has left the Cluster knows no slots.
        if case .success(let map) = response, !map.masters.isEmpty, known.recognizes(map) {
            isFinal = true
        } else if let best, outranks(best, response) {
            return
        }
        best = response
    }

    private func outranks(_ one: Response, _ other: Response) -> Bool {
        if case .success(let one) = one, case .success(let other) = other, !one.masters.isEmpty, !other.masters.isEmpty
        {
            return isCloser(one, than: other)
        }
        return Self.rank(one) > Self.rank(other)
    }

    /// Known servers count most, then masters that have kept their slots, and then having fewer unknown servers.
    private func isCloser(_ one: SlotMap, than other: SlotMap) -> Bool {
        let servers = known.sharedServerCount(with: one) - known.sharedServerCount(with: other)
        if servers != 0 { return servers > 0 }
        // Most servers show the same map, for which it would be wasteful to compare each slot.
        if one.serverIDs == other.serverIDs { return true }
        let masters = known.intactMasterCount(in: one) - known.intactMasterCount(in: other)
        if masters != 0 { return masters > 0 }
        return one.serverIDs.count <= other.serverIDs.count
    }

    /// Ranks responses by how informative they are. A server's own answer outranks a failure to reach another server.
    private static func rank(_ response: Response) -> (Int, Int) {
        switch response {
        case .success(let map) where !map.masters.isEmpty: (4, 0)
        case .success(let map): (map.hasUnknownMaster ? 3 : 1, 0)
        case .failure(let error): (error.isPermanent ? 2 : 0, error.informativeness)
        }
    }
}
