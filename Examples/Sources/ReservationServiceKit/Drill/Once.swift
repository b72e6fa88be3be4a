import RedislockKit

/// A flag whose `isFirst()` returns `true` only for the first call.
final class Once: Sendable {
    private let isUsed = OutlinedMutex(false)

    func isFirst() -> Bool {
        isUsed.withLock { isUsed in
            defer { isUsed = true }
            return !isUsed
        }
    }
}
