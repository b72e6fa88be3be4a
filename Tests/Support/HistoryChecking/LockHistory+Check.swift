extension LockHistory {
    /// Runs the checkers that apply.
    ///
    /// - Parameter inside: whether everything that exclusion assumes held: clocks, quarantines, no data lost early. If it
    ///   did not, tokens and the store must be right all the same; two may have held a lock at once.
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
