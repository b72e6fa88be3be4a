import Reactor

/// Finds the addresses of hosts. Each host has its own resolver, so that a slow lookup delays no other host.
///
/// Belongs to the Reactor, and must be closed by whoever made it.
final class HostLookup {
    private let lookup: Resolver.Lookup
    private let reactor: Reactor
    private var resolvers: [String: Resolver] = [:]
    private var timers: Set<TimerID> = []

    init(lookup: @escaping Resolver.Lookup, reactor: Reactor) {
        self.lookup = lookup
        self.reactor = reactor
    }

    /// - Parameter completion: is called at once for a host that needs no lookup, and never after ``close()``.
    func addresses(
        of server: RedisURL, until deadline: Instant, completion: @escaping (Result<[RedisURL], RedisError>) -> Void
    ) {
        guard let host = server.unresolvedHost else { return completion(.success([server])) }
        let resolver: Resolver = resolvers[host] ?? Resolver(reactor: reactor, lookup: lookup)
        resolvers[host] = resolver
        var timer: TimerID?
        let finish: (Result<[RedisURL], RedisError>) -> Void = { [weak self] result in
            guard let timer, self?.timers.remove(timer) != nil else { return }
            self?.reactor.cancel(timer)
            completion(result)
        }
        let question: Resolver.Question = resolver.resolve([host]) { answer in
            if let found = answer[host] { finish(server.addresses(from: found)) }
        }
        timer = reactor.schedule(at: deadline) {
            resolver.abandon(question)
            finish(.failure(server.lookupTimeout))
        }
        if let timer { timers.insert(timer) }
    }

    func close() {
        for timer in timers { reactor.cancel(timer) }
        timers = []
        resolvers = [:]
    }
}
