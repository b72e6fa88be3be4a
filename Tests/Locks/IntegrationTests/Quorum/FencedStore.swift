import HistoryChecking
import RedisLocks
import Synchronization

/// An in-process store that checks fencing tokens, and records each request and its outcome in a history.
final class FencedStore: Sendable {
    private let fence = Mutex<Int64>(0)
    private let recorder: HistoryRecorder

    init(recorder: HistoryRecorder) {
        self.recorder = recorder
    }

    /// Raises the fence, which a holder does before it reads.
    @discardableResult
    func claim(_ client: String, _ operation: Int, _ lease: Lease) -> Bool {
        perform(client, operation, lease, .claim)
    }

    func write(_ client: String, _ operation: Int, _ lease: Lease, value: Int64 = 1) -> Bool {
        perform(client, operation, lease, .write(value))
    }

    private func perform(_ client: String, _ operation: Int, _ lease: Lease, _ kind: StoreEvent.Kind) -> Bool {
        fence.withLock { fence in
            let isAccepted = lease.fencingToken >= fence
            if isAccepted { fence = lease.fencingToken }
            recorder.store(
                key: "store", client: client, operation: operation, token: lease.fencingToken, kind,
                accepted: isAccepted)
            return isAccepted
        }
    }
}
