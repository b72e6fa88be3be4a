/// Decides when one process runs a scheduled job. Times are in ms since 1970, on the client's wall clock.
struct JobStateMachine {
    enum Action: Equatable {
        case pause(Duration)
        case lock(wait: Duration)
    }

    /// What to do under the job's lock.
    enum Step: Equatable {
        /// Asks whether the occurrence is due.
        case ask(recording: Bool)
        /// Reports what has gone wrong before, and enters the run into the account.
        case openAccount
        /// Reads what has become of an occurrence that is not due.
        case review
        case run
        case skip
        case tooEarly
        case release
    }

    private let terms: JobTerms
    /// The occurrence that is next, for as long as the clock stays between `planned` and `deadline`.
    private(set) var occurrence: Int64 = 0
    private var planned: Int64 = 0
    private var deadline: Int64 = 0
    /// The occurrence for which this process has sent a record, whose response may have been lost.
    private var recorded: Int64?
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

    func locked(at now: Int64) -> Step {
        // Read first. If two processes each had their record on some of the nodes, both would count the run as done.
        (occurrence..<deadline).contains(now) ? .ask(recording: recorded == occurrence) : .release
    }

    func answered(_ verdict: Occurrence.Verdict) -> Step {
        switch verdict {
        case .due: recorded == occurrence ? .run : .openAccount
        case .done: .review
        case .tooEarly: .tooEarly
        }
    }

    /// The account precedes the record, so a record that is ahead of it was written by somebody who keeps no account.
    mutating func openedAccount() -> Step {
        guard terms.guarantee == .atMostOnce else { return .run }
        recorded = occurrence
        return .ask(recording: true)
    }

    mutating func reviewed(_ records: JobRecords) -> Step {
        // The process that has the record may not know it, and may stop before it starts the run.
        guard records.lastAttempt?.occurrence ?? 0 >= occurrence else {
            isWaitingForStart = true
            return .release
        }
        moveOn()
        return .skip
    }

    mutating func runEnded(hasSucceeded: Bool) {
        if hasSucceeded || terms.guarantee == .atMostOnce { moveOn() }
    }

    private mutating func moveOn() { plan(terms.timetable.instant(after: occurrence), at: occurrence) }

    private mutating func plan(_ next: Int64, at now: Int64) {
        occurrence = next
        planned = now
        deadline = terms.deadline(of: next)
        isWaitingForStart = false
    }
}
