/// Checks that two holders never believe at the same instant that they hold the same name. O(n log n).
///
/// A hold lasts from the grant's return until the deadline, the start of the release, or the report of a loss,
/// whichever comes first. The end is exclusive, so intervals may touch.
package struct LeaseOverlapChecker: Sendable {
    package init() {}

    package func check(_ history: LockHistory) -> [Violation] {
        check(history.grantsByName())
    }

    func check(_ grantsByName: LockHistory.GrantsByName) -> [Violation] {
        grantsByName.flatMap { name, grants in overlaps(name, grants) }
    }

    private func overlaps(_ name: String, _ grants: [LockHistory.Grant]) -> [Violation] {
        var longest: LockHistory.Grant?
        var violations: [Violation] = []
        for grant in grants.heldInOrder {
            if let longest, grant.returned < longest.operation.holdEnd {
                violations.append(overlap(name, longest, grant))
            }
            if grant.operation.holdEnd > longest?.operation.holdEnd ?? .min { longest = grant }
        }
        return violations
    }

    private func overlap(_ name: String, _ first: LockHistory.Grant, _ second: LockHistory.Grant) -> Violation {
        let length = min(first.operation.holdEnd, second.operation.holdEnd) - second.returned
        return Violation(
            .overlappingLeases, "“\(name)”: \(first) and \(second) both held it for \(length) ns.",
            operations: [first.id, second.id])
    }
}
