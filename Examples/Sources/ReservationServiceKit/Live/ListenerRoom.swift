import RedislockKit

/// Limits the total number of event streams of all kinds. Each takes a connection, and buyers need connections too.
final class ListenerRoom: Sendable {
    private let size: Int
    private let taken = OutlinedMutex(0)

    init(size: Int) {
        self.size = size
    }

    /// Takes a slot, which ``leave()`` gives back.
    func enter() throws(Problem) {
        let isIn = taken.withLock { taken in
            guard taken < size else { return false }
            taken += 1
            return true
        }
        guard isIn else { throw Problem(.tooManyStreams, retryAfter: .seconds(3)) }
    }

    func leave() {
        taken.withLock { $0 -= 1 }
    }
}
