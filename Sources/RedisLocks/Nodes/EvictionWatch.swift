import Hiredis
import Reactor

/// Notices when `CONFIG SET` lets a connected server evict keys, and when that is undone.
final class EvictionWatch {
    /// The failure for a new lock; `nil` while the server evicts nothing.
    private(set) var refusal: NodeFailure?
    /// Called when the server begins to allow eviction.
    var onRefusal: (String) -> Void = { _ in }

    private let connection: RedisConnection
    private let label: String
    private let fixedTimers: FixedTimers
    private let reactor: Reactor
    private var timer: TimerID?

    init(_ connection: RedisConnection, label: String, fixedTimers: FixedTimers, reactor: Reactor) {
        self.connection = connection
        self.label = label
        self.fixedTimers = fixedTimers
        self.reactor = reactor
    }

    /// Call this after a handshake, which has checked the settings itself.
    func start() {
        stop()
        planNext()
    }

    func stop() {
        refusal = nil
        if let timer = timer.take() { reactor.cancel(timer) }
    }

    private func planNext() {
        timer = reactor.schedule(at: reactor.now + fixedTimers.evictionCheckInterval) { [weak self] in self?.ask() }
    }

    private func ask() {
        planNext()
        let deadline: Instant = reactor.now + fixedTimers.checkTimeout
        connection.submit(RedisCommand("INFO", "memory"), deadline: deadline) { [self] result in
            if case .success(let reply) = result { note(ServerInfo([reply]).eviction) }
        }
    }

    private func note(_ eviction: ServerInfo.Eviction) {
        switch eviction {
        case .never: refusal = nil
        case .unknown: break
        case .possible(let settings):
            let reason: String = "\(label) \(ServerFacts.flaw(ofEviction: settings))."
            let isNews: Bool = refusal == nil
            refusal = NodeFailure(.permanent, .refused(reason))
            if isNews { onRefusal(reason) }
        }
    }
}
