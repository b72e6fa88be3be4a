import Hiredis

/// How one kind of lease is kept on a server: its scripts, and what they are given.
///
/// All kinds answer in the shapes that ``ScriptReply`` reads, so that voting, renewal and loss are the same for them.
protocol LockPrimitive: Sendable {
    /// - Parameters:
    ///   - names: the names in whose lanes the request's tokens are proposed.
    ///   - server: is read each time the call is sent. An old run_id, which the boot record may still have, would let a restarted
    ///     server vote as if it had never been away.
    func acquire(_ request: AcquireRequest, lanesOf names: [LockName], on server: FactsCell) -> RedisScriptCall

    /// - Parameter ttl: in ms.
    func extend(_ names: [LockName], owner: OwnerID, ttl: Int64) -> RedisScriptCall

    func reclaim(_ request: ReclaimRequest, in keyspace: Keyspace) -> RedisScriptCall

    func release(_ names: [LockName], owner: OwnerID) -> RedisScriptCall
}
