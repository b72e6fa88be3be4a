import Reactor

/// Takes over a detached lock, and notes how long it would have lasted, so that a detach can warn if it shortens that.
struct Resumption {
    let client: LockClient
    let request: LockRequest

    func run() async -> AcquireResult {
        if request.waitsForServers { return await findAndResume() }
        // A lease with a body cannot be detached.
        return request.hasBody ? await client.waitOnce(for: request) : await resumeAtOnce()
    }

    /// Reads the lock before resuming it, so that an outage leaves the handle untouched, and a spent handle is refused
    /// even during a pause.
    private func findAndResume() async -> AcquireResult {
        var request: LockRequest = request
        do {
            let remaining: Duration = try await client.find(request, releases: false)
            request.expiry = client.now + remaining
        } catch {
            return .failed(error)
        }
        return noting(request.expiry, in: await client.waitOnce(for: request))
    }

    /// Sends the read ahead of the takeover, and does not wait for it.
    private func resumeAtOnce() async -> AcquireResult {
        var read: LockRequest = client.engine.request(request.terms, wait: .zero, hasBody: false)
        read.handle = request.handle
        let remaining: OutlinedMutex<Duration?> = OutlinedMutex(nil)
        client.engine.find(read, releases: false) { found in remaining.withLock { $0 = try? found.get() } }
        let result: AcquireResult = await client.waitOnce(for: request)
        return noting(remaining.withLock { $0 }.map { read.started + $0 }, in: result)
    }

    private func noting(_ expiry: Instant?, in result: AcquireResult) -> AcquireResult {
        guard let expiry, case .granted(let grant) = result else { return result }
        // A key outlives its lease by these margins, and Redis rounds its time to milliseconds.
        let times: LockTimes = request.terms.times
        let skew: Duration = client.engine.runtime.hasFailoverGuard ? client.configuration.maximumClockSkew : .zero
        grant.state.deadlineBeforeResume = expiry - (times.drift + times.expiryGrace + skew + .milliseconds(1))
        return result
    }
}
