import Reactor

/// Tracks the calls of this process that are submitting or withdrawing a queued request. The store cannot distinguish
/// calls of one process with the same request name, so one call could otherwise withdraw the request that another has
/// just submitted.
final class SubmissionTracker: Sendable {
    private struct Count {
        var submitting = 0
        var withdrawing = 0
        /// The ``Claim/asker`` of a withdrawal that was deferred because another call was submitting the request.
        var deferredAsker: Int64?
    }

    private let counts = OutlinedMutex<[RequestName: Count]>([:])

    private func count(_ name: RequestName, _ change: (inout Count) -> Void) -> Count {
        counts.withLock { counts in
            let before = counts[name] ?? Count()
            var after = before
            change(&after)
            counts[name] = after.submitting + after.withdrawing > 0 ? after : nil
            return before
        }
    }

    /// Records the start of a submission, and returns whether another call is withdrawing the same request.
    func beginSubmission(_ name: RequestName) -> Bool { count(name) { $0.submitting += 1 }.withdrawing > 0 }

    /// Records the end of a submission.
    ///
    /// - Parameter isIn: whether the call is now waiting in the queue.
    /// - Returns: the asker of a deferred withdrawal that is now due, because no submission was queued. The caller must
    ///   withdraw the request and then call ``endWithdrawal(_:)``.
    func endSubmission(_ name: RequestName, isIn: Bool) -> Int64? {
        var deferredAsker: Int64?
        _ = count(name) {
            $0.submitting -= 1
            guard isIn || $0.submitting == 0 else { return }
            deferredAsker = isIn ? nil : $0.deferredAsker
            $0.deferredAsker = nil
            if deferredAsker != nil { $0.withdrawing += 1 }
        }
        return deferredAsker
    }

    /// Records the start of a withdrawal, unless another call needs the request. Call ``endWithdrawal(_:)`` when it has
    /// ended.
    ///
    /// - Parameter isAwaited: returns whether other calls are waiting for the request.
    /// - Returns: `false` if the request must stay, because another call is waiting for it or submitting it.
    func beginWithdrawal(_ name: RequestName, asker: Int64, _ isAwaited: () -> Bool) -> Bool {
        counts.withLock { counts in
            guard !isAwaited() else { return false }
            guard (counts[name]?.submitting ?? 0) == 0 else {
                counts[name]?.deferredAsker = asker
                return false
            }
            counts[name, default: Count()].withdrawing += 1
            return true
        }
    }

    func endWithdrawal(_ name: RequestName) { _ = count(name) { $0.withdrawing -= 1 } }
}
