import Reactor
import Synchronization

/// A task that wants names, from its request until its answer.
///
/// All who deal with it share one object, and what only few waiters need lies in another one (``Notes``): thousands of tasks may wait.
///
/// Guard: anybody may read the constants, and the terms, which only ``WaitLine/join(_:)`` changes, while no other thread has the waiter.
/// `caller` is the task's until it asks, and `result` belongs to whoever answers. All other variables are the engine's, even while a
/// relay has the waiter, too.
package final class Waiter: @unchecked Sendable {
    let id: WaitLine.ID
    @exclusivity(unchecked) private(set) var terms: LockTerms
    let started: Instant
    let budgetEnd: Instant
    /// Whom a task asks; `nil` where nobody waits.
    private let engine: LockEngine?
    /// What a task is told when it is resumed.
    private var result: AcquireResult?
    /// Whom to answer; `nil` until that is known.
    private var caller: Caller?
    let hasBody: Bool
    private let wasCancelled = Atomic<Bool>(false)
    /// What ``timer`` is for.
    private(set) var alarm = Alarm.giveUp
    /// In a year there may be more than there are numbers: then it begins anew.
    var attempts: UInt32 = 0
    private(set) var timer: TimerReference?
    /// Those under way are counted: change it by ``LockEngine/setAttempt(_:of:)``.
    var attempt: Attempt?
    /// `nil` as long as there is nothing to be noted.
    private(set) var known: Notes?
    /// The ``Row`` that goes on if its first request is granted, as that directly follows a release of ours.
    var follows: Row?

    /// A task is most often the one, and needs no closure for it.
    package enum Caller: Sendable {
        case task(UnsafeContinuation<AcquireResult, Never>)
        indirect case closure(@Sendable (AcquireResult) -> Void)
    }

    /// A waiter has one timer: its budget while it stands in line, its next try otherwise.
    enum Alarm {
        case giveUp
        case attempt
        /// The same attempt once more.
        case resend
    }

    package init(
        id: WaitLine.ID, _ terms: LockTerms, started: Instant, wait: Duration, hasBody: Bool,
        holding held: [LockName] = [], of engine: LockEngine? = nil, caller: Caller? = nil
    ) {
        self.id = id
        self.terms = terms
        self.started = started
        budgetEnd = started + wait
        self.hasBody = hasBody
        self.terms.held = held
        self.engine = engine
        self.caller = caller
    }

    var held: [LockName] { terms.held }
    /// Whether it may stand in line, or must be answered at once.
    var mayQueue: Bool { budgetEnd > started }

    // MARK: For its task

    /// Whether the task was cancelled while it waited. Cheaper than to ask for the task.
    var isCancelled: Bool { wasCancelled.load(ordering: .acquiring) }

    /// The task has suspended. Before this, nobody else may have the waiter but to look at its constants.
    func suspend(_ task: UnsafeContinuation<AcquireResult, Never>) {
        caller = .task(task)
        engine?.submit(self)
    }

    /// The task was cancelled. May come before ``suspend(_:)``, and then comes again.
    func cancel() {
        wasCancelled.store(true, ordering: .releasing)
        engine?.cancelSoon(self)
    }

    /// Called exactly once: by whoever takes the waiter out of the relay, or out of the line.
    func complete(_ result: AcquireResult) {
        switch caller {
        case .task:
            self.result = result
            engine?.leaves()
            engine?.tell { self.resume() }
        case .closure(let completion): completion(result)
        case nil: preconditionFailure("A request was answered before it was made.")
        }
    }

    var isTask: Bool { if case .task = caller { true } else { false } }

    /// Like ``complete(_:)`` for a task, which goes on before the engine's turn is over.
    func resumeAtOnce(_ result: AcquireResult) {
        self.result = result
        engine?.leaves()
        engine?.publishAnswer()
        resume()
    }

    private func resume() {
        guard case .task(let continuation) = caller, let result = result.take() else { return }
        continuation.resume(returning: result)
    }

    // MARK: For the engine

    /// On the engine's executor: hands the task's request over.
    func enterEngine() {
        engine?.assumeIsolated(with: self) { $0.admit($1) }
    }

    func answer(_ result: AcquireResult) {
        forget()
        complete(result)
    }

    /// It is answered. Its task may keep it for long: it must not keep in memory what it knew, such as those who stood behind it.
    func forget() { (attempt, known) = (nil, nil) }

    /// Others have asked for equal names before, which are in memory already.
    func share(_ names: [LockName]) { terms.names = names }

    /// Sets the timer, which must not be set. Its closure captures nothing but the waiter, and so takes no memory.
    func wake(at deadline: Instant, by timers: any TimerScheduler, to alarm: Alarm) {
        self.alarm = alarm
        timer = timers.schedule(at: deadline) { self.ring() }
    }

    private func ring() {
        timer = nil
        engine?.assumeIsolated(with: self) { $0.wokeUp($1) }
    }

    func takeTimer() -> TimerReference? { timer.take() }
}

// MARK: Notes

extension Waiter {
    /// What the engine has noted about a waiter that was refused, or that follows a holder of this process. Most waiters have none: they get the names at once,
    /// or stand behind others. Belongs to the engine.
    final class Notes {
        /// What the nodes said last, also those that answered when the attempt had been decided: for the error when time
        /// runs out.
        var reports: [NodeReport] = []
        var refusal: AcquireMachine.Refusal?
        /// Nodes that will refuse until somebody changes a setting, by what they said last.
        var refusing: Set<Int> = []
        /// What the last attempt has left, if others held the names; `nil` once the next attempt begins.
        var outlook: Outlook?
        /// What the waiter does about it.
        var advice = Outlook.Advice.backOff
        /// Back-offs in a row: the more, the longer the next one.
        var backOffs = 0
        /// How often in a row it had some nodes, and not enough.
        var splits = 0
        /// How often it has asked again although its time was over.
        var lateTries = 0
        var idleLooks = IdleLooks()
        /// The relay in which the tasks behind it wait, if the engine does not know all of them.
        var relayLine: RelayLine?
        /// Until then it does not ask, so that other processes get their turn.
        var pausesUntil: Instant?
        /// Whether it was next when a task of this process let go.
        var stoodBehindHolder = false

        /// Notes an answer to ACQUIRE, late or in time.
        func note(_ response: NodeResponse, of index: Int, labels: [String]) {
            if response.failure?.effect == .permanent { refusing.insert(index) } else { refusing.remove(index) }
            note(response.acquireOutcome, of: index, labels: labels)
        }

        func note(_ outcome: NodeReport.Outcome, of index: Int, labels: [String]) {
            if reports.isEmpty { reports = labels.map { NodeReport(node: $0, outcome: .notNeeded) } }
            reports[index] = NodeReport(node: labels[index], outcome: outcome)
        }

        /// Fills in why nodes are away that were not needed for the last decision.
        func noteAbsences(_ absences: [NodeReport.Outcome?]) {
            guard reports.count == absences.count else { return }
            for (index, absence) in absences.enumerated() where reports[index].outcome == .notNeeded {
                if let absence { reports[index] = NodeReport(node: reports[index].node, outcome: absence) }
            }
        }
    }

    /// Made when something is to be noted. To look at notes, use ``known``, or what follows.
    var notes: Notes {
        if let known { return known }
        let notes = Notes()
        known = notes
        return notes
    }

    var reports: [NodeReport] { known?.reports ?? [] }
    var refusal: AcquireMachine.Refusal? { known?.refusal }
    var outlook: Outlook? { known?.outlook }
    var relayLine: RelayLine? { known?.relayLine }
    var advice: Outlook.Advice { known?.advice ?? .backOff }

    /// Whether too many nodes cannot vote for a majority: then the holder of the names is not the obstacle.
    var lacksMajority: Bool {
        let absent = reports.count { report in
            switch report.outcome {
            case .won, .heldByOther, .notNeeded: false
            case .quarantined, .clockSkewed, .refused, .timedOut, .unreachable: true
            }
        }
        return absent > (reports.count - 1) / 2
    }

    func inherit(_ predecessor: Waiter) {
        guard known != nil || predecessor.known != nil else { return }
        notes.refusal = predecessor.refusal
        notes.reports = predecessor.reports
        notes.refusing = predecessor.known?.refusing ?? []
    }
}
