import RedislockKit

/// Records what happened to one request in the store, for response headers and logs.
///
/// It is a task-local value of the task that serves the request, and ``ShopObserver`` writes to it.
package final class RequestNotes: Sendable {
    package struct Values: Sendable {
        /// The token of the last claim that was made under a lock.
        package var fencingToken: Int64?
        /// The number of claims that were sent to the store.
        package var claims = 0
        package var staleFences = 0
        /// Whether the result was replayed from an earlier request with the same key.
        package var isReplayed = false
    }

    private let state = OutlinedMutex(Values())

    @TaskLocal package static var current: RequestNotes?

    package init() {}

    package var values: Values { state.withLock { $0 } }

    func note(_ change: (inout Values) -> Void) { state.withLock { change(&$0) } }
}
