import Reactor

/// Keeps a Cluster's slot map: asks its servers in turn, and not too often. Belongs to the Reactor.
package final class ClusterDiscovery {
    /// Asks that server for its map, and answers once, in bounded time and not before it has returned.
    package typealias Fetch = (RedisURL.Endpoint, @escaping (Result<SlotMap, RedisError>) -> Void) -> Void

    /// `nil` until a server has reported a map with enough masters.
    package private(set) var map: SlotMap?
    /// The map as a server reported it, without updates from `MOVED`, which says nothing of a master's other slots.
    package private(set) var wholeMap: SlotMap?
    /// Incremented when the slot owners in `wholeMap` change.
    package private(set) var version: Int = 0
    /// The latest failure of a server since a map was last fetched. It explains a refresh that takes too long.
    package private(set) var lastFailure: RedisError?
    /// Called when a fetched map has different slot owners from the previous one.
    package var onChange: (() -> Void)?
    /// Called with a sentence for the log when a map is adopted that has none of the known servers.
    package var onMove: ((String) -> Void)?

    /// Limits the rate of refreshes, because every failed request in every process asks for one.
    private static let interval: Duration = .milliseconds(100)

    private let seeds: [RedisURL.Endpoint]
    private let fewestMasters: Int
    private let timers: any TimerScheduler
    private let fetch: Fetch
    private let patience: Duration
    private var query: SlotMapQuery<RedisURL.Endpoint>?
    /// The callers that wait for the planned or running refresh; `nil` while there is no refresh.
    private var waiting: [(RedisError?) -> Void]?
    private var timer: TimerID?
    private var earliest: Instant
    private var rotation = 0
    private var suspect: RedisURL.Endpoint?
    /// The server that `MOVED` named last. It knows its own slots before the others do.
    private var newOwner: RedisURL.Endpoint?
    private var isClosed = false

    /// - Parameters:
    ///   - fewestMasters: how many masters the first map must have. With 2, a Cluster of one shard stays at the address
    ///     that the user gave, which may be its only reachable one.
    ///   - patience: how long a server may be silent before others are asked, too.
    package init(
        seeds: [RedisURL.Endpoint], fewestMasters: Int = 1, patience: Duration = .milliseconds(200),
        timers: any TimerScheduler, fetch: @escaping Fetch
    ) {
        self.seeds = seeds
        self.fewestMasters = fewestMasters
        self.patience = patience
        self.timers = timers
        self.fetch = fetch
        earliest = timers.now
    }

    package convenience init(_ url: RedisURL, querier: RedisQuerier, reactor: Reactor) {
        let fetcher = SlotMapFetcher(querier: querier, reactor: reactor)
        self.init(
            seeds: url.seeds, fewestMasters: url.topology == .cluster ? 1 : 2, patience: fetcher.patience,
            timers: reactor, fetch: fetcher.fetch)
        fetcher.knownMap = { [weak self] in self?.wholeMap }
    }

    /// Applies a `MOVED` reply, and refreshes the map because slots seldom move alone.
    package func moved(_ slot: Int, to master: RedisURL.Endpoint) {
        map?.assign(slot...slot, to: master)
        newOwner = master
        refresh()
    }

    /// - Parameters:
    ///   - suspect: a server that has failed; it is asked last.
    ///   - completion: gets `nil` if a server has answered. Not called before this returns, unless this is closed.
    package func refresh(suspecting suspect: RedisURL.Endpoint? = nil, completion: ((RedisError?) -> Void)? = nil) {
        guard !isClosed else { return completion?(Self.closed) ?? () }
        self.suspect = suspect ?? self.suspect
        let isPlanned = waiting != nil
        waiting = (waiting ?? []) + (completion.map { [$0] } ?? [])
        if !isPlanned { timer = timers.schedule(at: earliest) { self.begin() } }
    }

    /// Rotates the server that is asked first, because one that is cut off keeps reporting an old map.
    private func begin(isRepetition: Bool = false) {
        timer = nil
        var servers: [RedisURL.Endpoint] = []
        for server in (map?.masters ?? []) + (map?.replicas ?? []) + seeds where !servers.contains(server) {
            servers.append(server)
        }
        let first = rotation % servers.count
        rotation += 1
        let owner = newOwner.take().map { [$0] } ?? []
        let order = owner + (servers[first...] + servers[..<first]).filter { !owner.contains($0) }
        query = SlotMapQuery(
            order.filter { $0 != suspect } + order.filter { $0 == suspect }, known: wholeMap, patience: patience,
            timers: timers,
            fetch: ask
        ) { self.fetched($0, isRepetition: isRepetition) }
    }

    /// A learned address may have passed to any server, so only a seed can lead to another Cluster, or refuse us for good.
    private func ask(_ server: RedisURL.Endpoint, completion: @escaping (Result<SlotMap, RedisError>) -> Void) {
        let isSeed: Bool = seeds.contains(server)
        fetch(server) { [self] response in
            var result: Result<SlotMap, RedisError> = response
            switch response {
            case .success(let map) where !isSeed && isForeign(map): result = .failure(.foreignServer(at: server))
            case .failure(let error) where !isSeed: result = .failure(error.asOutage)
            case .success, .failure: break
            }
            if case .failure(let error) = result, query != nil { lastFailure = error }
            completion(result)
        }
    }

    private func isForeign(_ other: SlotMap) -> Bool { wholeMap?.isForeign(to: other) ?? false }

    /// Says why the server that shows this map may not be used; `nil` if the client recognizes the map.
    func doubt(about other: SlotMap, of server: RedisURL.Endpoint) -> RedisError? {
        guard let wholeMap, !wholeMap.recognizes(other) else { return nil }
        let shared = wholeMap.sharedServerCount(with: other)
        guard shared > 0 else { return .foreignServer(at: server) }
        return RedisError(
            .connectFailed,
            "\(server.location) is not used, because its slot map has only \(shared) of the "
                + "\(wholeMap.serverIDs.count) servers that this client knows.")
    }

    private func fetched(_ result: Result<SlotMap, RedisError>, isRepetition: Bool) {
        query = nil
        switch result {
        case .success(let fetched) where fetched.masters.isEmpty && fetched.hasUnknownMaster:
            finish(RedisError(.connectFailed, RedisURL.Endpoint.unknownAdvice))
        // A known server may have failed only because one connection broke, and the move is final.
        case .success(let fetched) where isForeign(fetched) && !isRepetition: begin(isRepetition: true)
        case .success(let fetched):
            lastFailure = nil
            adopt(fetched)
            finish(nil)
        case .failure(let error): finish(error)
        }
    }

    private func adopt(_ fetched: SlotMap) {
        guard fetched.masters.count >= (map == nil ? fewestMasters : 1) else { return }
        if isForeign(fetched) {
            onMove?(
                "No server has responded with the slot map that this client knew, so it follows one with other server "
                    + "ids, whose first master is \(fetched.masters[0].location). Locks of the former Cluster do not "
                    + "exclude those of this one.")
        }
        let isSame = wholeMap?.hasSameOwners(as: fetched) ?? false
        map = fetched
        wholeMap = fetched
        guard !isSame else { return }
        version += 1
        onChange?()
    }

    private func finish(_ failure: RedisError?) {
        earliest = timers.now + Self.interval
        for completion in waiting.take() ?? [] { completion(failure) }
    }

    package func close() {
        isClosed = true
        onChange = nil
        onMove = nil
        query.take()?.cancel()
        if let timer = timer.take() { timers.cancel(timer) }
        finish(Self.closed)
    }

    private static let closed = RedisError(.closed, "The connections to the Cluster are closed.")
}
