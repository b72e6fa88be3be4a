/// Checks that the grants of each name are linearizable as a fenced mutex, which is taken only when free and with a
/// greater token than before, and is freed only by its owner.
///
/// This finds errors that the overlap check and the token check each miss, such as two concurrent acquires whose
/// holders ran in the opposite order to their tokens. A lease's deadline counts as a release. An acquire with an
/// unknown outcome may have taken the mutex and released it at any later instant. That could only restrict the other
/// operations, so such acquires are safely omitted.
package struct FencedMutexChecker: Sendable {
    private let maximumStates: Int
    private let searchesAlways: Bool

    /// - Parameters:
    ///   - maximumStates: the number of configurations after which the search for one name gives up.
    ///   - searchesAlways: searches even if the order of the tokens explains the history, in order to test the search.
    package init(maximumStates: Int = 1_000_000, searchesAlways: Bool = false) {
        self.maximumStates = maximumStates
        self.searchesAlways = searchesAlways
    }

    package func check(_ history: LockHistory) -> [Violation] {
        check(history.grantsByName())
    }

    func check(_ grantsByName: LockHistory.GrantsByName) -> [Violation] {
        grantsByName.compactMap { name, grants in check(name, grants) }
    }

    /// Whether each grant, in token order, could have taken the mutex as soon as it was requested and the previous hold
    /// had ended. This proves nearly every correct history linearizable without a search.
    private func isExplainedByTokens(_ sorted: [LockHistory.Grant]) -> Bool {
        var free = Int64.min
        var fence = Int64.min
        for grant in sorted {
            let taken = max(grant.operation.invoked, free)
            guard grant.token > fence, taken <= grant.returned else { return false }
            (free, fence) = (max(grant.operation.holdEnd, taken), grant.token)
        }
        return true
    }

    private func check(_ name: String, _ grants: [LockHistory.Grant]) -> Violation? {
        let sorted = grants.sorted { ($0.token, $0.id) < ($1.token, $1.id) }
        if !searchesAlways, isExplainedByTokens(sorted) { return nil }
        let calls = FencedMutex.calls(sorted)
        switch LinearizabilityChecker(FencedMutex(), maximumStates: maximumStates).check(calls) {
        case .linearizable: return nil
        case .undecided(let states):
            return Violation(.undecided, "“\(name)”: undecided after \(states) configurations.")
        case .notLinearizable(let longest, let stuck):
            let last = longest.last.map { calls[$0].operation.id }
            let next = stuck.map { calls[$0].operation.id }
            return Violation(
                .notLinearizable,
                "“\(name)”: no mutex behaves like this. \(longest.count) of \(calls.count) steps can be explained; "
                    + "after operation \(last.map(String.init) ?? "none"), none of the operations \(next) fits.",
                operations: (last.map { [$0] } ?? []) + next)
        }
    }
}

/// A mutex whose owners get increasing tokens.
package struct FencedMutex: LinearizabilityModel {
    package struct State: Hashable, Sendable {
        var owner: Int?
        var fence = Int64.min
    }

    package enum Operation: Sendable {
        case acquire(id: Int, token: Int64)
        case release(id: Int)

        var id: Int {
            switch self {
            case .acquire(let id, _), .release(let id): id
            }
        }
    }

    package init() {}

    package var initial: State { State() }

    package func apply(_ operation: Operation, to state: State) -> State? {
        switch operation {
        case .acquire(let id, let token):
            state.owner == nil && token > state.fence ? State(owner: id, fence: token) : nil
        case .release(let id):
            state.owner == id ? State(owner: nil, fence: state.fence) : nil
        }
    }

    /// Returns an acquire and a release for each grant. The release may take effect at any instant after the hold ends,
    /// because the key may outlive the lease.
    static func calls(_ grants: [LockHistory.Grant]) -> [LinearizabilityCall<Operation>] {
        grants.flatMap { grant in
            [
                LinearizabilityCall(
                    .acquire(id: grant.id, token: grant.token), invoked: grant.operation.invoked,
                    returned: grant.operation.returned),
                LinearizabilityCall(
                    .release(id: grant.id), invoked: max(grant.operation.holdEnd, grant.operation.invoked),
                    returned: nil),
            ]
        }
    }
}
