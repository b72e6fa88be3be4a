import Reactor

/// Finds the addresses of hosts. Each host has its own resolver, so that a slow lookup delays no other host.
///
/// Belongs to the Reactor. Whoever made it must call ``abandon()`` at the end.
final class HostLookup {
    typealias Completion = (Result<[RedisURL], RedisError>) -> Void

    private struct Request {
        let resolver: Resolver
        let question: Resolver.Question
        let timer: TimerID
        let completion: Completion
    }

    private let lookup: Resolver.Lookup
    private let reactor: Reactor
    private var resolvers: [String: Resolver] = [:]
    private var requests: [UInt64: Request] = [:]
    private var requestCount: UInt64 = 0

    init(lookup: @escaping Resolver.Lookup, reactor: Reactor) {
        self.lookup = lookup
        self.reactor = reactor
    }

    var isWaiting: Bool { !requests.isEmpty }

    /// - Parameter completion: is called at once for a host that needs no lookup.
    func addresses(of server: RedisURL, until deadline: Instant, completion: @escaping Completion) {
        guard let host = server.unresolvedHost else { return completion(.success([server])) }
        let resolver: Resolver = resolvers[host] ?? Resolver(reactor: reactor, lookup: lookup)
        resolvers[host] = resolver
        requestCount += 1
        let id: UInt64 = requestCount
        let question: Resolver.Question = resolver.resolve([host]) { answer in
            if let found = answer[host] { self.remove(id)?(server.addresses(from: found)) }
        }
        let timer: TimerID = reactor.schedule(at: deadline) { self.remove(id)?(.failure(server.lookupTimeout)) }
        requests[id] = Request(resolver: resolver, question: question, timer: timer, completion: completion)
    }

    /// Drops all requests without calling their completions.
    func abandon() {
        for id in requests.keys { _ = remove(id) }
    }

    private func remove(_ id: UInt64) -> Completion? {
        guard let request = requests.removeValue(forKey: id) else { return nil }
        request.resolver.abandon(request.question)
        reactor.cancel(request.timer)
        return request.completion
    }
}
