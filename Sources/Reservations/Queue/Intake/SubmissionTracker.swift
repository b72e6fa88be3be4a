import Synchronization

/// Counts the calls of this process that are entering or leaving a line. To the store, calls of one process under the
/// same name look alike: a call that leaves must not withdraw the request of one that has just entered.
final class SubmissionTracker: Sendable {
    private struct Count {
        var coming = 0
        var leaving = 0
        /// The asker of a call that could not withdraw, since another one was entering.
        var owed: Int64?
    }

    private let counts = Mutex<[RequestName: Count]>([:])

    private func count(_ name: RequestName, _ change: (inout Count) -> Void) -> Count {
        counts.withLock { counts in
            let before = counts[name] ?? Count()
            var after = before
            change(&after)
            counts[name] = after.coming + after.leaving > 0 ? after : nil
            return before
        }
    }

    /// - Returns: whether another call of this name is leaving.
    func comes(_ name: RequestName) -> Bool { count(name) { $0.coming += 1 }.leaving > 0 }

    /// - Parameter isIn: whether the call waits now.
    /// - Returns: the asker whose request nobody wants any more: a call has left, and relied on this one. Then call ``hasLeft(_:)``
    ///   when the request is withdrawn.
    func hasCome(_ name: RequestName, isIn: Bool) -> Int64? {
        var owed: Int64?
        _ = count(name) {
            $0.coming -= 1
            guard isIn || $0.coming == 0 else { return }
            owed = isIn ? nil : $0.owed
            $0.owed = nil
            if owed != nil { $0.leaving += 1 }
        }
        return owed
    }

    /// - Parameter isAwaited: whether other calls wait under this name.
    /// - Returns: `false` when another call waits or is entering: the request must stay.
    func leaves(_ name: RequestName, asker: Int64, _ isAwaited: () -> Bool) -> Bool {
        counts.withLock { counts in
            guard !isAwaited() else { return false }
            guard (counts[name]?.coming ?? 0) == 0 else {
                counts[name]?.owed = asker
                return false
            }
            counts[name, default: Count()].leaving += 1
            return true
        }
    }

    func hasLeft(_ name: RequestName) { _ = count(name) { $0.leaving -= 1 } }
}
