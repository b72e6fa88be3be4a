/// Whoever needs a connection kept up. Called on the Reactor.
protocol ConnectorOwner: AnyObject {
    /// Whether a lost connection should be replaced.
    var wantsConnection: Bool { get }
    /// The longest time between two attempts, if that is less than the configuration's.
    var longestBackOff: Duration? { get }
    /// The handshake is done.
    func connectorIsReady()
    /// Something came in on the ready connection.
    func connectorDidReceive(_ value: RedisValue)
    /// The ready connection is gone.
    func connectorDidLose(_ error: RedisError)
    /// An attempt failed; the health says what follows.
    func connectorDidFail(_ error: RedisError)
    func connectorHealthDidChange(_ health: RedisHealth)
}

extension ConnectorOwner {
    var longestBackOff: Duration? { nil }
}
