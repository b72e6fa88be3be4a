import RedisLocks

/// The queued modes, by the names that a worker's arguments use.
enum NamedMode: String, CaseIterable {
    case fair, shared, permits, leader

    func acquire(from locks: RedisLocks, for client: Client) async throws -> Lease {
        let mode: LockMode =
            switch self {
            case .fair: .fair
            case .shared: .shared
            // Redlock refuses a greater limit.
            case .permits: client.isRedlock ? .permits(of: 1) : .permits(2, of: 3)
            case .leader: .leader(metadata: client.name)
            }
        return try await locks.acquire(client.names[0], as: mode, wait: client.wait)
    }
}
