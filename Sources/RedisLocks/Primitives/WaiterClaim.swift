/// What an attempt tells the nodes of its waiter, so that the oldest waiter gets a name next. `Scripts/Parts/claims.lua` has the rules.
///
/// This is a class so that it adds little to the size of requests without a claim.
package final class WaiterClaim: Sendable, Equatable {
    /// Covers the delays of a busy machine.
    private static let leastGrace: Duration = .milliseconds(10)

    /// Only one task of a client asks for a name at a time, so its successor recognizes the claim as its own.
    package let client: Int64
    /// How long the waiter has waited, in microseconds. Each node converts this to a start time on its own clock.
    package let age: Int64
    /// How long a free name is kept for the waiter, in ms.
    package let grace: Int64
    /// The waiter's remaining wait time, in ms.
    package let budget: Int64
    /// Whether the script lists this waiter, and gives it quiet periods. One that keeps free names must not leave them idle.
    package let isListed: Bool
    /// Whether `grace` lasts for the whole of `budget`.
    var keepsFreeNames: Bool { !isListed && budget > 0 }

    package init(client: Int64, age: Duration, roundTrip: Duration, budget: Duration) {
        self.client = client
        self.age = age.inMicroseconds
        grace = (Self.leastGrace + roundTrip * 2).milliseconds
        // Redis keeps a key through its last millisecond.
        self.budget = max(budget.milliseconds - 1, 1)
        isListed = true
    }

    /// A claim that keeps a free name for as long as it lasts. With zero, the attempt honours claims and leaves none.
    package init(client: Int64, age: Duration, keeping time: Duration) {
        self.client = client
        self.age = age.inMicroseconds
        budget = max(time.milliseconds - 1, 0)
        grace = budget
        isListed = false
    }

    package static func == (left: WaiterClaim, right: WaiterClaim) -> Bool { left === right }
}
