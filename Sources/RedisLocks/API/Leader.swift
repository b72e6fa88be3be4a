/// Who held the leadership of a name when the servers were asked. It may have ended since: only a ``Lease`` is proof.
public struct Leader: Sendable, Hashable {
    /// What the leader says of itself.
    public let metadata: String
    /// The token of its lease. It is the leader's term: each successor has a greater one.
    public let fencingToken: Int64

    /// For tests of code that follows leaders.
    public init(metadata: String, fencingToken: Int64) {
        self.metadata = metadata
        self.fencingToken = fencingToken
    }
}

/// The leader of a name, and then each change; `nil` while nobody leads. A short reign may be skipped.
///
/// The first element fails as ``RedisLocks/RedisLocks/leader(of:)`` does. Later ones wait for an outage to end, and throw only
/// ``LockError/Code/misconfigured``. The sequence ends when its task is cancelled or the client is shut down.
public struct LeaderSequence: AsyncSequence, Sendable {
    let client: LockClient
    let name: String

    /// Asks the servers only while an element is awaited.
    public struct AsyncIterator: AsyncIteratorProtocol {
        let sequence: LeaderSequence
        var question = LeaderWatchStateMachine.Question.now

        /// Waits for the next change.
        public mutating func next() async throws -> Leader?? {
            do {
                let leader = try await sequence.client.leader(of: sequence.name, question)
                question = .successor(of: leader)
                return .some(leader)
            } catch {
                guard error.code == .cancelled || error.code == .closed else { throw error }
                return .none
            }
        }
    }

    /// Begins with the present leader.
    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(sequence: self) }
}
