/// The sequential specification of an object.
package protocol LinearizabilityModel: Sendable {
    associatedtype State: Hashable & Sendable
    associatedtype Operation: Sendable

    var initial: State { get }

    /// Returns the state after `operation`, or `nil` if the operation's recorded outcome is impossible in `state`.
    func apply(_ operation: Operation, to state: State) -> State?
}

/// One call to the object, with the interval in which it took effect.
package struct LinearizabilityCall<Operation: Sendable>: Sendable {
    package let operation: Operation
    package let invoked: Int64
    /// `nil` if the outcome is unknown: the call took effect at any instant from `invoked` on, or not at all.
    package let returned: Int64?

    package init(_ operation: Operation, invoked: Int64, returned: Int64?) {
        self.operation = operation
        self.invoked = invoked
        self.returned = returned
    }
}

package enum LinearizabilityVerdict: Sendable, Equatable {
    /// A valid order exists. `order` has the indices of the calls that took effect.
    case linearizable(order: [Int])
    /// No valid order exists. `longest` is the longest valid prefix, and `stuck` has the candidates for the next call,
    /// none of which fits.
    case notLinearizable(longest: [Int], stuck: [Int])
    /// The search reached its limit without a result.
    case undecided(states: Int)
}
