/// Checks shared names: the total weight held never exceeds any holder's limit, and of two leases that exclude each
/// other, the later one has the greater token.
///
/// A lease's interval is defined as in ``LeaseOverlapChecker``.
package struct CapacityChecker: Sendable {
    package init() {}

    package func check(_ history: LockHistory) -> [Violation] {
        check(history.grantsByName())
    }

    func check(_ grantsByName: LockHistory.GrantsByName) -> [Violation] {
        grantsByName.flatMap { name, grants in
            let held = grants.heldInOrder
            return excesses(name, held) + inversions(name, held)
        }
    }

    private func excesses(_ name: String, _ held: [LockHistory.Grant]) -> [Violation] {
        var holders: [LockHistory.Grant] = []
        return held.compactMap { grant in
            holders = holders.filter { $0.operation.holdEnd > grant.returned } + [grant]
            if LockShare.fit(holders.map(\.operation.share)) { return nil }
            let list = holders.map { "\($0) with \($0.operation.share.weight) of \($0.operation.share.limit)" }
            return Violation(
                .overCapacity, "“\(name)” was held at \(grant.returned) by \(list.joined(separator: ", ")).",
                operations: holders.map(\.id))
        }
    }

    private func inversions(_ name: String, _ held: [LockHistory.Grant]) -> [Violation] {
        // The grant with the greatest token so far for each kind of share. There are only a few kinds.
        var marks: [LockHistory.Grant] = []
        return held.compactMap { grant in
            let share = grant.operation.share
            let rival = marks.first { $0.token > grant.token && !LockShare.fit([$0.operation.share, share]) }
            marks.removeAll { $0.operation.share == share && $0.token < grant.token }
            if !marks.contains(where: { $0.operation.share == share }) { marks.append(grant) }
            return rival.map {
                Violation(
                    .invertedTokens, "“\(name)”: \(grant) excludes \($0), came later, and has the smaller token.",
                    operations: [$0.id, grant.id])
            }
        }
    }
}
