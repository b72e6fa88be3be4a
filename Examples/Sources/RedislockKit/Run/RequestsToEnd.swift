/// Tracks which of the command's descendants were asked to end. None is asked twice, because many programs exit without
/// cleaning up on a second signal.
struct RequestsToEnd {
    private var asked: Set<ProcessTree.Member> = []
    /// The processes that the terminal signalled at the last key press, such as Ctrl-C.
    private var heard: Set<ProcessTree.Member> = []
    /// The processes that were already running at that key press, but did not get the signal.
    private var missed: Set<ProcessTree.Member> = []
    private var lastKeyPress = ContinuousClock.now

    mutating func noteKeyPress(
        heardBy heard: [ProcessTree.Member], missedBy missed: Set<ProcessTree.Member> = [],
        at now: ContinuousClock.Instant = .now
    ) {
        self.heard = Set(heard)
        self.missed = missed
        lastKeyPress = now
    }

    /// Call this when another signal asks the command to end. Processes that got a key press at least `age` ago have
    /// had time to clean up, and are no longer spared. A more recent key press is kept, because some parent processes
    /// forward the signal of the same key press to us.
    mutating func forgetKeyPress(olderThan age: Duration, at now: ContinuousClock.Instant = .now) {
        if now - lastKeyPress >= age { heard = [] }
    }

    /// Returns the processes to ask now. Processes that got the last key press are spared until `patience` has passed
    /// (for ever if it is `nil`), and so are the processes that they have started since, which may be cleaning up. If
    /// they still run after that, they may have ignored the key press, as interactive shells do.
    mutating func next(
        of others: [ProcessTree.Member], in tree: ProcessTree, patience: Duration?,
        at now: ContinuousClock.Instant = .now
    ) -> [ProcessTree.Member] {
        let isPatient = patience.map { now - lastKeyPress < $0 } ?? true
        let busy = isPatient ? others.filter(heard.contains) : []
        let spared = Set(busy + busy.flatMap { tree.descendants(of: $0.pid, except: missed) })
        let next = others.filter { !asked.contains($0) && !spared.contains($0) }
        asked.formUnion(next)
        return next
    }
}
