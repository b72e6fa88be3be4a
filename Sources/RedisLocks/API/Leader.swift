/// The leader of an election at the moment when the servers were asked.
///
/// ```swift
/// if let leader = try await locks.leader(of: "indexer") {
///     print("\(leader.metadata) leads in term \(leader.fencingToken)")
/// }
/// ```
///
/// The term may have ended by the time you read this value. Only a valid ``Lease`` proves that a process leads.
public struct Leader: Sendable, Hashable {
    /// The text that the leader passed as `metadata` when it stood for election, such as its address.
    public let metadata: String
    /// The fencing token of the leader's lease, which identifies its term. Each successor has a greater token.
    public let fencingToken: Int64

    /// Creates a value with which you can test code that observes leaders.
    ///
    /// - Parameters:
    ///   - metadata: the text that describes the leader.
    ///   - fencingToken: the token that identifies the leader's term.
    public init(metadata: String, fencingToken: Int64) {
        self.metadata = metadata
        self.fencingToken = fencingToken
    }
}

/// An asynchronous sequence that reports the current leader of an election, and then each change of leader.
///
/// ```swift
/// for try await leader in locks.leaders(of: "indexer") {
///     print(leader?.metadata ?? "Nobody leads")
/// }
/// ```
///
/// An element is `nil` if nobody leads. The sequence may skip a short term. It ends without an error when its task is
/// cancelled or the client is shut down.
///
/// If too few nodes respond to the request for the first element, the sequence throws
/// ``LockError/Code/quorumUnreachable``, as ``RedisLocks/RedisLocks/leader(of:)`` does. After the first element, it
/// waits for an outage to end instead. It can throw ``LockError/Code/misconfigured`` at any time.
public struct LeaderSequence: AsyncSequence, Sendable {
    let client: LockClient
    let name: String

    /// An iterator over the leaders, which queries the servers only while you await an element.
    public struct AsyncIterator: AsyncIteratorProtocol {
        let sequence: LeaderSequence
        var question = LeaderWatchStateMachine.Question.now

        /// Returns the current leader on the first call, and waits for a change on each later call.
        ///
        /// - Returns: the leader, or `.some(nil)` if nobody leads. The result is `nil` if the sequence has ended,
        ///   because the task was cancelled or the client was shut down.
        /// - Throws: ``LockError/Code/misconfigured`` if the name is invalid or the servers refuse the request. For the
        ///   first element only, it throws ``LockError/Code/quorumUnreachable`` if too few nodes respond.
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

    /// Creates an iterator over the leaders.
    ///
    /// - Returns: an iterator whose first element is the current leader.
    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(sequence: self) }
}
