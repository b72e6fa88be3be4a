import Reactor

/// Tells a blocked name from a busy one: a blocked name still has the holder that it had before a wait that failed.
final class BlockedNames: Sendable {
    /// The hash of the owner value of each name that is held.
    typealias Holders = [LockName: Int]

    /// A name that nobody asks for again is never removed, so the table is emptied at this size.
    private static let capacity: Int = 10_000

    private let client: LockClient
    private let ttl: Duration
    private let suspects: OutlinedMutex<Holders> = OutlinedMutex([:])

    init(client: LockClient, ttl: Duration) {
        self.client = client
        self.ttl = ttl
    }

    var isEmpty: Bool { suspects.withLock { $0.isEmpty } }

    /// Call this after a wait has failed, with the holders that may be to blame.
    func add(_ holders: Holders) {
        suspects.withLock { suspects in
            if suspects.count > Self.capacity { suspects = [:] }
            suspects.merge(holders) { _, new in new }
        }
    }

    /// Returns those of the names that are blocked. It asks the nodes only about names that were added.
    func filter(_ names: [LockName]) async -> [LockName] {
        let suspected: [LockName] = suspects.withLock { suspects in names.filter { suspects[$0] != nil } }
        guard !suspected.isEmpty else { return [] }
        let current: Holders = await holders(of: suspected)
        return suspects.withLock { suspects in
            for name in suspected where suspects[name] != current[name] { suspects[name] = nil }
            return suspected.filter { suspects[$0] != nil }
        }
    }

    /// Reads who keeps a majority of the nodes from granting each name.
    func holders(of names: [LockName]) async -> Holders {
        let quorum: Quorum = client.quorum
        guard let terms = try? client.configuration.terms(names: [], ttl: ttl, nodes: quorum.size),
            let timeout = await client.engine.withNodes({ nodes, done in done(nodes.longestTimeout(terms.times)) }),
            let answers = try? await NodePoll(client: client).ask(
                each: names.map(NodeRequest.readOwner), of: Array(quorum.nodes), within: timeout)
        else { return [:] }
        var holders: Holders = [:]
        for (name, responses) in zip(names, answers) {
            let owners: [Int] = responses.compactMap(\.ownerHash)
            let failures: Int = responses.count { $0.failure != nil }
            holders[name] = owners.first { owner in quorum.isPrevented(by: failures + owners.count { $0 == owner }) }
        }
        return holders
    }
}
