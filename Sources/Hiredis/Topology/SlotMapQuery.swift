import Reactor

/// Gets the slot map from the first of several servers that reports one. Belongs to the Reactor.
///
/// A silent server does not hold up the query: after `patience`, two more servers are asked for each silent one.
final class SlotMapQuery<Server> {
    typealias Fetch = (Server, @escaping (Result<SlotMap, RedisError>) -> Void) -> Void

    private var unasked: ArraySlice<Server>
    private let patience: Duration
    private let timers: any TimerScheduler
    private let fetch: Fetch
    private var completion: ((Result<SlotMap, RedisError>) -> Void)?
    private var unanswered: Int = 0
    private var timer: TimerID?
    /// The result if no server reports a map with masters.
    private var fallback: Result<SlotMap, RedisError>?

    /// - Parameter servers: in the order in which they are asked; at least one.
    init(
        _ servers: [Server], patience: Duration, timers: any TimerScheduler,
        fetch: @escaping Fetch, completion: @escaping (Result<SlotMap, RedisError>) -> Void
    ) {
        unasked = servers[...]
        self.patience = patience
        self.timers = timers
        self.fetch = fetch
        self.completion = completion
        askNext(1)
    }

    /// The completion is not called afterwards.
    func cancel() {
        completion = nil
        if let timer = timer.take() { timers.cancel(timer) }
    }

    private func askNext(_ count: Int) {
        let servers = unasked.prefix(count)
        unasked = unasked.dropFirst(count)
        unanswered += servers.count
        for server in servers { fetch(server) { self.answered($0) } }
        guard timer == nil, !unasked.isEmpty else { return }
        timer = timers.schedule(at: timers.now + patience) {
            self.timer = nil
            self.askNext(self.unanswered * 2)
        }
    }

    private func answered(_ result: Result<SlotMap, RedisError>) {
        guard completion != nil else { return }
        unanswered -= 1
        // A server that has left the Cluster knows no slots.
        if case .success(let map) = result, !map.masters.isEmpty { return finish(result) }
        let best = fallback.flatMap { Self.rank($0) > Self.rank(result) ? $0 : nil } ?? result
        fallback = best
        if unasked.isEmpty, unanswered == 0 { finish(best) } else { askNext(1) }
    }

    /// Ranks results by how informative they are. A server's own answer outranks a failure to reach another server.
    private static func rank(_ result: Result<SlotMap, RedisError>) -> (Int, Int) {
        switch result {
        case .success(let map): (map.hasUnknownMaster ? 3 : 1, 0)
        case .failure(let error): (error.isPermanent ? 2 : 0, error.informativeness)
        }
    }

    private func finish(_ result: Result<SlotMap, RedisError>) {
        let completion = completion
        cancel()
        completion?(result)
    }
}
