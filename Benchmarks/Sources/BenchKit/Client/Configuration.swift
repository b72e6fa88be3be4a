import RedisLocks

extension RedisLocks.Configuration {
    /// The base configuration of all benchmark clients.
    static var benchmark: Self {
        var configuration = Self()
        // `BenchCommand.validate()` has already checked that the user allows this.
        configuration.unsafeAllowPlaintextPasswords = true
        // A running fleet may use the servers from `--node`. The harness does not know which of them are durable, and a
        // restart record that it wrote would stop them from voting for all clients.
        configuration.restartGuard = .unsafeOff
        return configuration
    }

    /// Turns the restart guard on for private servers, so that the library is measured as users run it.
    func guarded(if isPrivate: Bool) -> Self {
        var configuration = self
        if isPrivate { configuration.restartGuard = .automatic }
        return configuration
    }
}
