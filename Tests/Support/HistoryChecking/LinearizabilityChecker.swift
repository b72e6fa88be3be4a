/// Checks whether a history can be explained by operations that took effect one at a time, each between its invocation
/// and its return.
///
/// This is the search of Wing and Gong (1993) with the memoization of Lowe (2017). It extends the order by any call
/// that no outstanding call must precede, backtracks if none fits, and never revisits the same set of calls in the same
/// state. The search is exponential in the number of overlapping calls, so it is bounded.
package struct LinearizabilityChecker<Model: LinearizabilityModel>: Sendable {
    package typealias Call = LinearizabilityCall<Model.Operation>

    private let model: Model
    private let maximumStates: Int

    /// - Parameter maximumStates: the number of configurations after which the search gives up.
    package init(_ model: Model, maximumStates: Int = 1_000_000) {
        self.model = model
        self.maximumStates = maximumStates
    }

    /// Concurrent calls are tried in their order in `calls`, so passing them in a likely order speeds up the search.
    package func check(_ calls: [Call]) -> LinearizabilityVerdict {
        var search = LinearizabilitySearch(model, calls)
        while true {
            if search.isComplete { return .linearizable(order: search.order) }
            if search.statesSeen > maximumStates { return .undecided(states: search.statesSeen) }
            guard search.step() else {
                return .notLinearizable(longest: search.longest, stuck: search.stuck)
            }
        }
    }
}

/// The state of one search. It uses an explicit stack, because recursion would overflow on long histories.
private struct LinearizabilitySearch<Model: LinearizabilityModel> {
    private struct Frame {
        let state: Model.State
        /// The calls that may come next, and how many of them have been tried.
        let candidates: [Int]
        var tried = 0
    }

    private struct Configuration: Hashable {
        let taken: CompactSet.Key
        let state: Model.State
    }

    private let model: Model
    private let calls: [LinearizabilityCall<Model.Operation>]
    private var timeline: Timeline
    private var taken: CompactSet
    private var seen: Set<Configuration> = []
    private var frames: [Frame] = []
    private(set) var order: [Int] = []
    private(set) var longest: [Int] = []
    private(set) var stuck: [Int]

    init(_ model: Model, _ calls: [LinearizabilityCall<Model.Operation>]) {
        self.model = model
        self.calls = calls
        timeline = Timeline(calls.map { ($0.invoked, $0.returned) })
        taken = CompactSet(count: calls.count)
        let candidates = timeline.candidates()
        stuck = candidates
        frames.append(Frame(state: model.initial, candidates: candidates))
    }

    var isComplete: Bool { timeline.isComplete }
    var statesSeen: Int { seen.count }

    /// Adds one call to the order, or backtracks by one. Returns `false` when the search is exhausted.
    mutating func step() -> Bool {
        while let candidate = nextCandidate() {
            guard let state = model.apply(calls[candidate].operation, to: frames[frames.count - 1].state) else {
                continue
            }
            let position = timeline.position(of: candidate)
            taken.insert(position)
            guard seen.insert(Configuration(taken: taken.key, state: state)).inserted else {
                taken.remove(position)
                continue
            }
            timeline.take(candidate)
            order.append(candidate)
            let candidates = timeline.candidates()
            frames.append(Frame(state: state, candidates: candidates))
            if order.count > longest.count { (longest, stuck) = (order, candidates) }
            return true
        }
        guard let last = order.popLast() else { return false }
        frames.removeLast()
        taken.remove(timeline.position(of: last))
        timeline.putBack(last)
        return true
    }

    private mutating func nextCandidate() -> Int? {
        let top = frames.count - 1
        guard frames[top].tried < frames[top].candidates.count else { return nil }
        defer { frames[top].tried += 1 }
        return frames[top].candidates[frames[top].tried]
    }
}
