import RedisLocks

extension RedisLocks.Configuration {
    /// What every client here starts from.
    static var benchmark: Self {
        var configuration = Self()
        // The command line was asked about it, before anything was sent.
        configuration.unsafeAllowPlaintextPasswords = true
        // Servers that were given may belong to a fleet that runs. The harness does not know which of them are durable: a
        // record that it wrote about a restart would keep them from voting for everybody.
        configuration.restartGuard = .unsafeOff
        return configuration
    }

    /// On servers that were started for this run, the library is measured as it is used: with the restart guard.
    func guarded(if isPrivate: Bool) -> Self {
        var configuration = self
        if isPrivate { configuration.restartGuard = .automatic }
        return configuration
    }
}
