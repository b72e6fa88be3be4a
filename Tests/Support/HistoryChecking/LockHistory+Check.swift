extension LockHistory {
    /// Runs the checkers that apply.
    ///
    /// - Parameter inside: whether the assumptions of mutual exclusion held: sound clocks, quarantines, and no early
    ///   data loss. If not, two clients may have held a lock at once, so only the tokens and the store are checked.
    package func check(inside: Bool) -> [Violation] {
        let grants = grantsByName()
        var violations = TokenChecker().check(grants) + StoreChecker().check(self)
        if inside {
            let whole = grants.map { (name: $0.name, grants: $0.grants.filter { $0.operation.share == .whole }) }
            violations += LeaseOverlapChecker().check(whole) + FencedMutexChecker().check(whole)
            violations += CapacityChecker().check(grants.filter { $0.grants.contains { $0.operation.share != .whole } })
        }
        return violations
    }
}
