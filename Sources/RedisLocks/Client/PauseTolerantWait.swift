import Reactor

/// Waits for a lock, and goes on waiting when the time ends during a pause whose end is known.
struct PauseTolerantWait {
    /// A wait must end, even on servers that fail over again and again.
    private static let mostPauses: Int = 10

    let request: LockRequest
    let engine: LockEngine
    let onPause: (@Sendable (LockError) -> Void)?

    /// - Parameter wait: waits for one request.
    func run(_ wait: (LockRequest) async -> AcquireResult) async -> AcquireResult {
        let budget = request.longestWait
        var onPause = onPause
        var request: LockRequest = request
        // A wait reveals a pause only when it ends, so make a single attempt first to call `onPause` early.
        if onPause != nil {
            let first = await wait(engine.repeating(request, waiting: .zero))
            guard case .failed(let error) = first, error.isTransient else { return first }
            if error.code != .waitTimedOut { request.serversFailed(at: engine.runtime.timers.now) }
            if error.remainingPause != nil { onPause.take()?(error) }
        }
        var result = await wait(request)
        for _ in 0..<Self.mostPauses {
            guard case .failed(let error) = result, let pause = error.remainingPause else { break }
            onPause.take()?(error)
            result = await wait(engine.prolonging(self.request, by: pause + budget))
        }
        return result
    }
}

extension LockEngine {
    /// Returns a request that continues the wait of one that has ended.
    nonisolated func prolonging(_ request: LockRequest, by budget: Duration) -> LockRequest {
        var next: LockRequest = repeating(request, waiting: budget)
        next.started = request.started
        next.isProlonged = true
        return next
    }

    fileprivate nonisolated func repeating(_ request: LockRequest, waiting budget: Duration) -> LockRequest {
        var next = self.request(request.terms, wait: budget, hasBody: request.hasBody, holding: request.held)
        next.onPosition = request.onPosition
        if request.outageWaitEnd != nil { next.waitOnlyForServers() }
        // A prolonged wait must not claim free names for the length of a pause.
        if request.claimPolicy != .standard { next.claimPolicy = .honours }
        return next
    }
}
