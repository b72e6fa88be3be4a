import Reactor

/// Gets a Cluster's slot map from one host, whose addresses may lead to different servers. Belongs to the Reactor.
final class SlotMapFetcher {
    /// How long a server may be silent before others are asked, too.
    let patience: Duration
    /// Returns the client's map, which decides among the maps of a host's addresses.
    var knownMap: () -> SlotMap? = { nil }

    private let querier: RedisQuerier
    private let reactor: Reactor
    /// How often each host has been asked. Its addresses take turns at being first, as the hosts do.
    private var rotations: [RedisURL.Endpoint: Int] = [:]

    init(querier: RedisQuerier, reactor: Reactor) {
        patience = min(querier.timeout / 8, .milliseconds(200))
        self.querier = querier
        self.reactor = reactor
    }

    func fetch(from host: RedisURL.Endpoint, completion: @escaping (Result<SlotMap, RedisError>) -> Void) {
        let deadline: Instant = reactor.now + querier.timeout
        querier.findAddresses(of: host, until: deadline) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let addresses):
                let first: Int = rotations[host, default: 0] % addresses.count
                rotations[host] = first + 1
                // The query's requests keep it alive.
                _ = SlotMapQuery(
                    Array(addresses[first...] + addresses[..<first]), known: knownMap(), patience: patience,
                    timers: reactor,
                    fetch: { self.ask($0, until: deadline, completion: $1) }, completion: completion)
            }
        }
    }

    private func ask(
        _ server: RedisURL, until deadline: Instant, completion: @escaping (Result<SlotMap, RedisError>) -> Void
    ) {
        querier.ask(server, [SlotMap.command], until: deadline) { result in
            completion(result.flatMap { Self.map(in: $0[0], from: server) })
        }
    }

    private static func map(in reply: RedisValue, from server: RedisURL) -> Result<SlotMap, RedisError> {
        guard let error = reply.serverError else {
            let nonsense = RedisError(.protocolViolation, "\(server.label) answered CLUSTER SLOTS with no slots.")
            return SlotMap(reply, from: server.endpoint).map(Result.success) ?? .failure(nonsense)
        }
        guard error.isOfStandaloneServer else {
            return .failure(.refusal(of: "CLUSTER SLOTS", by: server.label, error))
        }
        return .failure(
            RedisError(.refused, "\(server.label) is not a Redis Cluster; use a redis:// URL for it."))
    }
}
