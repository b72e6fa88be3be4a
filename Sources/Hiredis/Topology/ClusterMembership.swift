import Reactor

/// Checks that an address from the slot map still leads to this Cluster. After a master has died, any server may get its address.
///
/// Guard: it is used on the Reactor only.
package final class ClusterMembership: @unchecked Sendable {
    typealias Completion = (RedisError?) -> Void

    private let discovery: ClusterDiscovery
    private let querier: RedisQuerier

    package init(discovery: ClusterDiscovery, querier: RedisQuerier) {
        self.discovery = discovery
        self.querier = querier
    }

    /// Passes `nil` if the server belongs to this Cluster, and otherwise an error that is not permanent.
    ///
    /// The map is read on a connection of its own, because a lock connection refuses large responses.
    func verify(_ server: RedisURL, until deadline: Instant, completion: @escaping Completion) {
        guard discovery.map?.serverIDs.isEmpty == false else { return completion(nil) }
        // The checked connection reports a refused login, unless the server is a stranger.
        querier.ask(server, [SlotMap.command], until: deadline, reportsLogin: false) { [self] result in
            switch result {
            case .success(let replies): judge(replies[0], of: server, completion)
            case .failure(let error): completion(error.asOutage)
            }
        }
    }

    private func judge(_ reply: RedisValue, of server: RedisURL, _ completion: @escaping Completion) {
        let endpoint: RedisURL.Endpoint = server.endpoint
        if let map = SlotMap(reply, from: endpoint) {
            if discovery.doubt(about: map, of: endpoint) == nil { return completion(nil) }
            // The Cluster may have been rebuilt, or most of its servers replaced.
            return discovery.refresh(suspecting: endpoint) { [discovery] _ in
                completion(discovery.doubt(about: map, of: endpoint))
            }
        }
        if let error = reply.serverError, error.isOfStandaloneServer {
            return discovery.refresh(suspecting: endpoint) { _ in completion(.standaloneServer(at: endpoint)) }
        }
        if let error = reply.serverError, !error.deniesCommand {
            return completion(RedisError.refusal(of: "CLUSTER SLOTS", by: server.label, error).asOutage)
        }
        // This server does not show its map, so the others must vouch for its address.
        discovery.refresh(suspecting: endpoint) { [self] failure in
            if let failure { return completion(failure.asOutage) }
            completion(lists(endpoint) ? nil : .formerMaster(at: endpoint))
        }
    }

    /// Refreshes the map after a failed attempt. A refusal stays permanent only if the map still has that address.
    func review(_ failure: RedisError, of server: RedisURL.Endpoint, completion: @escaping (RedisError) -> Void) {
        guard failure.isPermanent else {
            discovery.refresh(suspecting: server)
            return completion(failure)
        }
        discovery.refresh(suspecting: server) { [self] error in
            guard lists(server) else { return completion(.formerMaster(at: server)) }
            // A login that is refused everywhere keeps the map from being read, and must be reported as such.
            let isMapOutdated: Bool = error?.isPermanent == false && !failure.concernsLogin
            completion(isMapOutdated ? failure.asOutage : failure)
        }
    }

    private func lists(_ server: RedisURL.Endpoint) -> Bool { discovery.map?.masters.contains(server) == true }
}

extension RedisError {
    static func foreignServer(at server: RedisURL.Endpoint) -> RedisError {
        RedisError(
            .connectFailed,
            "\(server.location) belongs to another Cluster: its slot map has none of the servers that this client knows."
        )
    }

    fileprivate static func standaloneServer(at server: RedisURL.Endpoint) -> RedisError {
        RedisError(
            .connectFailed, "\(server.location) was in the slot map, but that server is not part of any Cluster.")
    }

    fileprivate static func formerMaster(at server: RedisURL.Endpoint) -> RedisError {
        RedisError(.connectFailed, "\(server.location) cannot be used, and the slot map has no master at that address.")
    }
}
