extension RedisLocks {
    /// Checks that this client can get a lock now, for a readiness probe.
    ///
    /// ```swift
    /// try await locks.checkReady()
    /// ```
    ///
    /// Unlike ``connect()``, this method also fails if the servers pause, are full, or forbid scripts. Each call takes a lock
    /// of its own, so calls never wait for each other. In a Cluster, all calls check the same shard.
    ///
    /// - Parameters:
    ///   - name: the text with which the names of those locks begin. Change it if your Redis user may lock only some names.
    ///   - timeout: the longest time that the call takes, even with ``Configuration/waitsOutPauses``. It must be positive.
    /// - Throws: the error that has prevented the lock.
    public func checkReady(name: String = "ready", timeout: Duration = .seconds(2)) async throws(LockError) {
        try await ReadinessCheck(client: client, name: name, timeout: Wait.upTo(timeout).budget).run()
    }

    /// Takes and releases a lock as the strategy `locked` does, which ignores a single server's pause.
    @_spi(ReservationService)
    public func checkLockedStrategy(name: String, ttl: Duration, wait: Wait) async throws {
        try await BatchLocks(self, ttl: ttl).withLock([name], wait: wait, waitsForBlocked: true) { _ in }
    }
}

private struct ReadinessCheck {
    let client: LockClient
    let name: String
    let timeout: Duration

    func run() async throws(LockError) {
        guard timeout > .zero else { throw LockError(.misconfigured, "The timeout of `checkReady` must be positive.") }
        // A Cluster keeps a stream of tokens for each hash tag, so all probes share one tag.
        let tag: String = try LockName(name, under: client.prefix).hasTag ? "" : ":{\(name)}"
        let probe: String = "\(name)\(tag):\(String(UInt64.random(in: 0 ... .max), radix: 16))"
        // The wait ends before the timeout, because its error explains more.
        let request: LockRequest = try client.request([probe], ttl: nil, wait: .upTo(timeout * 0.8), hasBody: false)
        let error: LockError? = await client.clock.withTimeout(timeout) { await takeAndRelease(request) }
        guard let error else { return }
        guard error.code == .cancelled else { throw error }
        throw Task.isCancelled ? .cancelledWait([name]) : await timeoutError()
    }

    private func takeAndRelease(_ request: LockRequest) async -> LockError? {
        switch await client.waitOnce(for: request) {
        case .failed(let error): return error
        case .granted(let grant):
            _ = await client.release(grant, .pipelined)
            return nil
        }
    }

    private func timeoutError() async -> LockError {
        let reports: [NodeReport]? = await client.engine.withNodes { nodes, done in
            done(nodes.reports(nodes.quorum.nodes.map { nodes.health.trouble(at: $0) ?? .timedOut }))
        }
        guard let reports else { return client.engine.shutdownCause.error(for: [name]) }
        return .outage("The servers have granted no lock within \(timeout.inSeconds).", names: [name], nodes: reports)
    }
}
