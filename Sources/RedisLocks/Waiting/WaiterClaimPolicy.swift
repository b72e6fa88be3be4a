/// How a request's attempts treat the claims of waiters in other processes. Only ``BatchLocks`` departs from the standard.
enum WaiterClaimPolicy: Sendable {
    /// ``WaiterStateMachine`` decides. An attempt ignores claims unless it expects to wait.
    case standard
    /// Every attempt honours the claims of others, except the last one of a wait.
    case honours
    /// Every attempt honours the claims of others, and the request's own claims reserve free names until its wait ends.
    case keepsFreeNames

    /// The claim that an attempt sends to the nodes; `nil` if the attempt ignores claims.
    ///
    /// - Parameters:
    ///   - isClaiming: whether a standard request would leave a claim with this attempt.
    ///   - budget: the rest of the wait; `nil` for a request that does not wait.
    func claim(
        client: Int64, age: Duration, roundTrip: Duration, budget: Duration?, isClaiming: Bool
    ) -> WaiterClaim? {
        let rest: Duration = budget ?? .zero
        if self == .keepsFreeNames { return WaiterClaim(client: client, age: age, keeping: rest) }
        if isClaiming { return WaiterClaim(client: client, age: age, roundTrip: roundTrip, budget: rest) }
        guard self == .honours, budget == nil || rest > .zero else { return nil }
        return WaiterClaim(client: client, age: age, keeping: .zero)
    }
}
