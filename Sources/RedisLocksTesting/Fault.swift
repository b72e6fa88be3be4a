/// What goes wrong with a request to an ``InMemoryServer``.
///
/// A request that fails completes exactly once, at its deadline at the latest, and always in the same way: there is no
/// chance in it.
public enum Fault: Sendable, Hashable {
    /// The request gets lost on its way: nothing is executed and nobody answers. The lock client gives up at the request's
    /// deadline, not knowing whether it was executed.
    case hang
    /// The server executes nothing and answers with this error line, such as
    /// `"OOM command not allowed when used memory > 'maxmemory'"`. Its first word decides what the client makes of it: after
    /// `NOSCRIPT` it sends the script again, with its source, and the server executes it.
    case refuse(String)
    /// There is no connection: the request waits for one, and is sent when ``InMemoryServer/heal()`` ends the outage, or
    /// before the next request that finds a connection. If its deadline comes first, the client knows that it was never sent.
    case unreachable
    /// The connection breaks at once, before the server has executed the request. The client cannot know that. All replies that
    /// are still to come are lost as well.
    case loseReply
    /// The server executes the request; then the connection breaks, and all replies that are still to come are lost.
    case applyThenLoseReply
    /// The server executes the request at once, but its reply arrives this much later, and so do those behind it. The client
    /// sees a timeout if the request's deadline comes first, and soon replaces the connection.
    case delayReply(Duration)
}

/// The kinds of requests that a lock client sends, to aim a ``Fault`` at.
public enum RequestKind: Sendable, Hashable, CaseIterable {
    /// Takes names, all or nothing.
    case acquire
    /// Renews a lease.
    case extend
    /// Gives names back.
    case release
    /// Reads the state of a name: for a status, or for a waiting task that wants to be told when it changes. Also reads
    /// leaders, and reads or writes the record of a periodic job.
    case inspect
    /// Deletes a lock, whoever holds it.
    case breakLock
    /// Raises the fencing tokens of a lone node, which a store has refused as too old.
    case raise
    /// Tells a node that it is new.
    case initialize
    /// Connects and probes; a client sends it once before its first lock.
    case ping
}
