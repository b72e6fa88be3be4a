import Hiredis
import Logging
import Reactor

/// The Pub/Sub subscriptions to the progress that the owners of partitions announce.
final class QueueChannels: Sendable {
    private let router: RedisRouter
    private let logger: Logger
    /// Whether the server's refusal was logged.
    private let isRefused = OutlinedMutex(false)

    init(router: RedisRouter, logger: Logger) {
        self.router = router
        self.logger = logger
    }

    func announcements(on channel: String) async -> AsyncStream<QueueProgress> {
        let (stream, continuation) = AsyncStream.makeStream(
            of: QueueProgress.self, bufferingPolicy: .bufferingNewest(64))
        let id = await router.subscribe(to: channel) { [weak self] event in
            switch event {
            case .message(let payload):
                if let progress = payload.string.flatMap(QueueProgress.init(payload:)) { continuation.yield(progress) }
            case .interrupted(let error):
                guard error.isPermanent else { return }
                self?.refused(error)
                continuation.finish()
            case .subscribed: self?.isRefused.withLock { $0 = false }
            }
        }
        guard let id else {
            continuation.finish()
            return stream
        }
        continuation.onTermination = { [weak router] _ in router?.unsubscribe(id) }
        return stream
    }

    /// Logs one refusal for all channels, until one works again.
    private func refused(_ error: RedisError) {
        let isNew = isRefused.withLock { isRefused in
            defer { isRefused = true }
            return !isRefused
        }
        guard isNew, error.code != .closed else { return }
        logger.error(
            "The queue's server refuses to announce how far lines are served: waiting buyers are notified late",
            metadata: ["error": "\(error.message)"])
    }
}

extension QueueProgress {
    /// Parses what `announce` has sent. Anybody may publish there, so impossible values are ignored.
    fileprivate init?(payload: String) {
        let numbers = payload.split(separator: " ").map { Int64($0) }
        guard numbers.count == 3, let served = numbers[0], let decided = numbers[1].flatMap({ Int(exactly: $0) }),
            let microseconds = numbers[2], (0..<(1 << 53)).contains(served), decided >= 0, microseconds >= 0
        else { return nil }
        self.init(served: served, decided: decided, took: .microseconds(microseconds))
    }
}
