/// Checks that no client gets a name while an earlier one is still waiting. This holds for tickets on one node, as long
/// as nothing fails. O(n²).
package struct ArrivalOrderChecker: Sendable {
    private let slack: Int64

    /// - Parameter slack: the longest time from a request to its ticket, and from an admission to its grant, in
    ///   nanoseconds. Clients cannot observe the order of events that are closer together than this.
    package init(slack: Int64) {
        self.slack = slack
    }

    package func check(_ history: LockHistory) -> [Violation] {
        history.grantsByName().flatMap { name, grants in
            grants.compactMap { grant in
                let passed = history.operations.first {
                    $0.names.contains(name) && $0.invoked + slack < grant.operation.invoked
                        && grant.returned < ($0.returned ?? $0.ended ?? .max) - slack
                }
                return passed.map {
                    Violation(
                        .outOfOrder, "“\(name)”: \(grant) has passed operation \($0.id) of \($0.client).",
                        operations: [$0.id, grant.id])
                }
            }
        }
    }
}
