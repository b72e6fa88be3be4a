/// Learns when calls begin and end to wait for the engine, so that a test bed can explain a hang. It is called on the reactor.
package protocol WaitObserver: Sendable {
    /// Returns the function to call when the wait has ended.
    func waitBegan(for name: LockName) -> () -> Void
}
