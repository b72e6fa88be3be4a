/// Decides when one process runs a scheduled job. Times are in ms since 1970, on the client's wall clock.
struct JobStateMachine {
    enum Action: Equatable {
        case pause(Duration)
        case lock(wait: Duration)
    }

    /// What to do about an occurrence that is recorded.
    enum Review: Equatable {
        case skip
        /// Ask again after a pause.
        case waitForStart
    }

    private let terms: JobTerms
    /// The occurrence that is next, for as long as the clock stays between `planned` and `deadline`.
    private(set) var occurrence: Int64 = 0
    private var planned: Int64 = 0
    private var deadline: Int64 = 0
    private var isWaitingForStart: Bool = false

    init(_ terms: JobTerms) { self.terms = terms }

    mutating func next(at now: Int64) -> Action {
        if !(planned..<deadline).contains(now) { plan(terms.firstOpen(at: now), at: now) }
        if now < occurrence { return .pause(min(.milliseconds(occurrence - now), ServiceLoop.longestWait)) }
        let wait: Duration = min(.milliseconds(deadline - now), ServiceLoop.longestWait)
        defer { isWaitingForStart = false }
        return isWaitingForStart ? .pause(min(wait, longestPause(at: now))) : .lock(wait: wait)
    }

    /// A back-off must neither delay the next occurrence nor outlast the deadline of this one.
    func longestPause(at now: Int64) -> Duration {
        .milliseconds(now < occurrence ? 0 : max((deadline - now) / 2, 100))
    }

    /// The lock may come after the deadline, or after the clock was set back.
    func mayStart(at now: Int64) -> Bool { (occurrence..<deadline).contains(now) }

    mutating func reviewed(_ records: JobRecords) -> Review {
        // The process that has the record may not know it, and may stop before it starts the run.
        guard records.lastAttempt?.occurrence ?? 0 >= occurrence else {
            isWaitingForStart = true
            return .waitForStart
        }
        moveOn()
        return .skip
    }

    mutating func runEnded(hasSucceeded: Bool) {
        if hasSucceeded || terms.guarantee == .atMostOnce { moveOn() }
    }

    mutating func moveOn() { plan(terms.timetable.instant(after: occurrence), at: occurrence) }

    private mutating func plan(_ next: Int64, at now: Int64) {
        occurrence = next
        planned = now
        deadline = terms.deadline(of: next)
        isWaitingForStart = false
    }
}
