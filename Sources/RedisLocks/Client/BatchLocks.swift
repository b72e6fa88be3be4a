import Reactor

/// Locks sets of names for callers that batch their work, and whose sets overlap in constantly changing ways.
///
/// The caller's store must refuse stale tokens, because these locks ignore a single server's pause.
package final class BatchLocks: Sendable {
    package static let maximumNames: Int = 128

    private let client: LockClient
    private let ttl: Duration
    private let blocked: BlockedNames
    /// A decaying maximum of how long our own leases were held. It tells how long a busy name is worth waiting for.
    private let holdTime: OutlinedMutex<Duration?> = OutlinedMutex(nil)

    package init(_ locks: RedisLocks, ttl: Duration) {
        client = locks.client
        self.ttl = ttl
        blocked = BlockedNames(client: client, ttl: ttl)
    }

    /// The indices of the names that were found blocked, and still have the same holder.
    package func indicesOfBlocked(_ names: @autoclosure () -> [String]) async -> [Int] {
        guard !blocked.isEmpty else { return [] }
        let keys: [LockName] = keys(of: names())
        let found: Set<LockName> = Set(await blocked.filter(keys))
        return keys.indices.filter { found.contains(keys[$0]) }
    }

    /// Takes a lock that is needed only for efficiency. Returns `nil` if it is blocked, or is not granted in time.
    package func takeTurn(_ name: String, wait: Wait) async -> Lease? {
        guard let names = try? [LockName(name, under: client.prefix)], await blocked.filter(names).isEmpty else {
            return nil
        }
        if let scope = try? await acquire([name], wait: wait.budget, .honours, hasBody: false) { return scope.granted }
        // Read the holder now, because it may have got the turn during our wait. If it is healthy, it soon releases.
        blocked.add(await blocked.holders(of: names))
        return nil
    }

    /// Returns once the nodes decide on these names again. Other names would not do, because a single shard may be down.
    package func awaitNodes(for names: [String]) async {
        while !Task.isCancelled, !client.hasShutDown {
            do {
                return await release(try await acquire(names, wait: .zero, .honours, hasBody: false).granted)
            } catch {
                // A refusal behind another task of this process says nothing about the nodes.
                if !error.isRetryable || error.code == .waitTimedOut && !error.nodes.isEmpty { return }
            }
            try? await client.clock.sleep(for: BackOff.nodes.ceiling)
        }
    }

    /// Releases a lease without waiting for the nodes, unless it is released already.
    package func release(_ lease: Lease?) async {
        _ = await lease?.handle.release(.pipelined)
    }

    /// - Parameter waitsForBlocked: whether to wait for a blocked name, too. Otherwise the wait ends when one is found.
    package func withLock(
        _ names: [String], wait: Wait, waitsForBlocked: Bool, _ body: nonisolated(nonsending) (Lease) async -> Void
    ) async throws {
        let scope: LeaseScope =
            switch (waitsForBlocked, wait.budget, names.count) {
            // A caller who has only this attempt takes a free name even if another waiter has claimed it.
            case (true, .zero, _): try await acquire(names, wait: .zero, .standard)
            case (true, _, 1), (false, .zero, _): try await acquire(names, wait: wait.budget, .honours)
            default: try await acquireInRounds(names, wait: wait.budget, waitsForBlocked: waitsForBlocked)
            }
        let start: Instant = client.now
        defer { record(holdTime: client.now - start) }
        try await scope.run(isolation: nil, body)
    }

    private func acquireInRounds(_ names: [String], wait: Duration, waitsForBlocked: Bool) async throws(LockError)
        -> LeaseScope
    {
        let limits: RoundPolicy.Limits = RoundPolicy.Limits(
            wait: wait, waitsForBlocked: waitsForBlocked, waitsOutPauses: client.configuration.waitsOutPauses,
            usualHoldTime: holdTime.withLock { $0 })
        var policy: RoundPolicy = RoundPolicy(limits, at: client.now)
        var result: Result<LeaseScope, LockError> = await runRound(names, wait: .zero, watchesHolders: false)
        var finding: RoundPolicy.Event?
        while case .failure(let error) = result {
            switch policy.next(after: finding.take() ?? .roundFailed(error), at: client.now) {
            case .runRound(let time):
                result = await runRound(names, wait: time, watchesHolders: error.code == .waitTimedOut)
            case .findBlocked:
                finding = await indicesOfBlocked(names).first.map { .foundBlocked(names[$0]) } ?? .foundNoneBlocked
            case .awaitName(let name, let time):
                await release(try await acquire([name], wait: time, .honours).granted)
                finding = .unblocked
            case .barge:
                guard let scope = try? await acquire(names, wait: .zero, .standard) else { throw error }
                return scope
            case .giveUp:
                throw error
            }
        }
        return try result.get()
    }

    /// - Parameter watchesHolders: whether a name counts as blocked if its holder outlasts this round.
    private func runRound(_ names: [String], wait: Duration, watchesHolders: Bool) async
        -> Result<LeaseScope, LockError>
    {
        let holders: BlockedNames.Holders = watchesHolders ? await blocked.holders(of: keys(of: names)) : [:]
        do {
            return .success(try await acquire(names, wait: wait, .keepsFreeNames))
        } catch {
            blocked.add(holders)
            return .failure(error)
        }
    }

    private func keys(of names: [String]) -> [LockName] { names.map { LockName(unchecked: $0, under: client.prefix) } }

    private func acquire(_ names: [String], wait: Duration, _ policy: WaiterClaimPolicy, hasBody: Bool = true)
        async throws(LockError) -> LeaseScope
    {
        var request: LockRequest = try client.request(
            names, ttl: ttl, wait: .upTo(wait), hasBody: hasBody, maximumNames: Self.maximumNames)
        request.terms = request.terms.with(ignoresPause: true)
        request.claimPolicy = policy
        return LeaseScope(
            client: client, request: request, mode: .confirmed, granted: try await client.acquire(request))
    }

    private func record(holdTime latest: Duration) {
        holdTime.withLock { $0 = max(latest, ($0 ?? .zero) * 9 / 10) }
    }
}
