import Synchronization

/// What became of one request on its way through the store: for response headers and logs.
///
/// It is handed down by the task that serves the request, and ``ShopObserver`` writes into it.
package final class RequestNotes: Sendable {
    package struct Values: Sendable {
        /// The token of the last claim that was made under a lock.
        package var fencingToken: Int64?
        /// How often the store was asked to claim.
        package var claims = 0
        package var staleFences = 0
        /// The answer had been given before.
        package var isReplayed = false
    }

    private let state = Mutex(Values())

    @TaskLocal package static var current: RequestNotes?

    package init() {}

    package var values: Values { state.withLock { $0 } }

    func note(_ change: (inout Values) -> Void) { state.withLock { change(&$0) } }
}
