import Reactor

/// Brings the boot record of each new server process up to date before this client relies on that process.
///
/// It also updates the record when a lease has a lifetime that the record lacks.
struct ProcessCheckStateMachine {
    enum State: Equatable {
        case idle
        /// The record is being read or written. `writes` counts the writes since the machine was last idle.
        case exchanging(writes: Int)
        case asking(Question, of: ServerProcess.ID, writes: Int)
    }

    /// What the rules may need to know about a process. That is rare, so a handshake does not ask.
    enum Question {
        case isDurable
        case wasFlushed
    }

    enum Event {
        case connected(ServerProcess, lastResponse: Instant?)
        case disconnected
        /// A caller waits for the action `finish`.
        case checkWanted
        /// Another client may have changed the record.
        case refreshWanted
        /// A lease is about to be granted or renewed. A write that this causes goes ahead of that request.
        case leasing(lifetime: Int64)
        /// An operator has declared that the server has never granted a lock.
        case initialized
        case retryTimerFired
        case exchanged(Result<BootRecord.Reading, NodeFailure>)
        /// `nil` if the server has not responded.
        case answered(Bool?)
    }

    enum Action: Equatable {
        case exchange(BootRecord.Change?)
        case ask(Question)
        case publishView
        case planRetry(Duration)
        /// Answer all waiting callers.
        case finish(NodeFailure?)
    }

    /// The record as this client has last read or decided it.
    struct View {
        var record: BootRecord
        /// Whether the server has this record's pause, and so enforces it.
        var isStored: Bool
        /// Whether an acquire can look for a pause in the server's record.
        let isReadable: Bool
        /// The process for which the view holds.
        let process: ServerProcess.ID
    }

    /// A handshake whose consequences are not in the server's record yet.
    private struct Handshake {
        let process: ServerProcess
        let time: Instant
        let known: BootRecord?
        let lastResponse: Instant?
        var answers: [Question: Bool] = [:]
        var unansweredQuestions: Int = 0
    }

    /// Each further write follows one that another client has won, so this many are rare.
    private static let mostWrites: Int = 8
    /// After this many questions without a response, the answer counts as no, and the server pauses.
    private static let mostQuestions: Int = 3

    private(set) var state: State = .idle
    private(set) var view: View?
    /// Why this client goes on without writing the record, and perhaps without reading it.
    private(set) var refusal: NodeFailure?
    /// The process of the last handshake.
    private(set) var process: ServerProcess.ID?
    private(set) var isConnected: Bool = false

    private let rules: PauseRules
    private var handshake: Handshake?
    /// The last reading of the record, and when it arrived.
    private var stored: (reading: BootRecord.Reading, time: Instant)
    private var errors: UnknownErrors = UnknownErrors()
    /// The longest lifetime that has yet to reach the server's record.
    private var unsavedLifetime: Int64 = 0
    private var mustEndPause: Bool = false
    /// The last process whose check has ended.
    private var checked: ServerProcess.ID?

    init(_ rules: PauseRules, at now: Instant) {
        self.rules = rules
        stored = (BootRecord.Reading(state: "", pauseEnd: "", now: 0), now)
    }

    /// Whether the process of the view has been checked. It may have been replaced since.
    var isComplete: Bool { checked != nil && checked == view?.process }
    /// Whether the process of the last handshake has been checked.
    var isCurrent: Bool { isComplete && hasCurrentView }

    private var hasCurrentView: Bool { view != nil && view?.process == process }
    private var mayWrite: Bool { rules.writes && refusal == nil && view?.process.runID != "" }
    /// Whether a write has failed that may succeed later.
    private var isBehind: Bool { mayWrite && state == .idle && (handshake != nil || unsavedLifetime > 0) }

    /// Estimates the server's clock, in ms.
    func serverTime(of instant: Instant) -> Int64 {
        stored.reading.now + instant.nanoseconds(since: stored.time) / 1_000_000
    }

    func remainingPause(at now: Instant) -> Int64? { view?.record.remainingPause(at: serverTime(of: now)) }

    func pause(at now: Instant) -> RestartPause? {
        view.flatMap { rules.pause(of: $0.record, at: serverTime(of: now)) }
    }

    /// Whether the server still lacks a pause that this client has decided on.
    func hasUnsharedPause(at now: Instant) -> Bool { isBehind && remainingPause(at: now) != nil }

    // MARK: Events

    mutating func handle(_ event: Event, at now: Instant) -> [Action] {
        switch (event, state) {
        case (.connected(let process, let lastResponse), _):
            return connected(to: process, lastResponse: lastResponse, at: now)
        case (.disconnected, _):
            isConnected = false
            return []
        case (.checkWanted, .idle):
            guard process != nil else { return [.finish(nil)] }
            return hasCurrentView ? finish(nil, at: now) : refresh()
        case (.checkWanted, _): return []
        case (.refreshWanted, _): return hasCurrentView ? refresh() : []
        case (.leasing(let lifetime), _): return note(lifetime, at: now)
        case (.initialized, _):
            mustEndPause = true
            return refresh()
        // Without a connection, the next handshake starts a check anyway.
        case (.retryTimerFired, _):
            guard isConnected else { return [] }
            if errors.areLasting, state == .idle { refusal = nil }
            return refresh()
        case (.exchanged(.success(let reading)), .exchanging(let writes)):
            stored = (reading, now)
            return received(BootRecord(reading), writes: writes, at: now)
        case (.exchanged(.failure(let failure)), .exchanging(let writes)):
            return failed(failure, wasWriting: writes > 0, at: now)
        case (.answered(let answer), .asking(let question, let asked, let writes)):
            if handshake?.process.id == asked { note(answer, to: question) }
            return exchange(nil, writes: writes)
        case (.exchanged, _), (.answered, _):
            preconditionFailure("A check that is \(state) gets a response that it has not asked for.")
        }
    }

    private mutating func connected(to process: ServerProcess, lastResponse: Instant?, at now: Instant) -> [Action] {
        self.process = process.id
        isConnected = true
        (refusal, errors) = (nil, UnknownErrors())
        if handshake?.process.id != process.id {
            mustEndPause = false
            handshake = Handshake(process: process, time: now, known: view?.record, lastResponse: lastResponse)
        }
        return refresh()
    }

    private mutating func note(_ lifetime: Int64, at now: Instant) -> [Action] {
        let time: Int64 = serverTime(of: now)
        guard isBehind || view?.record.lifetimes.covers(lifetime, at: time) == false else { return [] }
        view?.record.lifetimes.add(lifetime, at: time)
        unsavedLifetime = max(unsavedLifetime, lifetime)
        guard mayWrite, hasCurrentView else { return [] }
        return state == .idle ? exchange(view?.record.change(from: stored.reading), writes: 1) : refresh()
    }

    // MARK: The record

    /// An exchange that is under way will see all that has happened meanwhile.
    private mutating func refresh() -> [Action] { state == .idle ? exchange(nil, writes: 0) : [] }

    private mutating func exchange(_ change: BootRecord.Change?, writes: Int) -> [Action] {
        state = .exchanging(writes: writes)
        return [.exchange(change)]
    }

    private mutating func received(_ found: BootRecord?, writes: Int, at now: Instant) -> [Action] {
        guard refusal == nil else { return continueAlone(found: found, isReadable: true, at: now) }
        guard let process else { return endExchange(.nonsense, at: now) }
        if let question = openQuestion(found) {
            state = .asking(question, of: process, writes: writes)
            return [.ask(question)]
        }
        let time: Int64 = serverTime(of: now)
        var record: BootRecord = decide(found, for: process, at: time)
        record.lifetimes.add(unsavedLifetime, at: time)
        let isStored: Bool = record.remainingPause(at: time) == found?.remainingPause(at: time)
        view = View(record: record, isStored: isStored, isReadable: true, process: process)
        guard record != found else { return settle(at: now) }
        if !mayWrite { errors = UnknownErrors() }
        guard mayWrite, writes < Self.mostWrites else { return endExchange(nil, at: now) }
        return exchange(record.change(from: stored.reading), writes: writes + 1)
    }

    private func openQuestion(_ found: BootRecord?) -> Question? {
        guard let handshake else { return nil }
        let id: ServerProcess.ID = handshake.process.id
        if let found, id.succeeds(found.process), handshake.answers[.isDurable] == nil { return .isDurable }
        if found == nil, !id.promotion.isEmpty, handshake.answers[.wasFlushed] == nil { return .wasFlushed }
        return nil
    }

    private mutating func note(_ answer: Bool?, to question: Question) {
        guard var handshake else { return }
        if answer == nil { handshake.unansweredQuestions += 1 }
        let isLastTry: Bool = handshake.unansweredQuestions >= Self.mostQuestions
        handshake.answers[question] = isLastTry ? answer == true : answer
        self.handshake = handshake
    }

    private func decide(_ found: BootRecord?, for process: ServerProcess.ID, at time: Int64) -> BootRecord {
        // Only a handshake is evidence. Without one, a missing record means a flush.
        var record: BootRecord = found ?? BootRecord(process: process, origin: .new, contact: time)
        if let handshake, !process.runID.isEmpty {
            let encounter = PauseRules.Encounter(
                process: process, contact: serverTime(of: handshake.time),
                started: handshake.process.started.map(serverTime), isDurable: handshake.answers[.isDurable] == true,
                wasFlushed: handshake.answers[.wasFlushed] == true, sharesRecord: refusal == nil,
                known: handshake.known, lastResponse: handshake.lastResponse.map(serverTime))
            record = rules.record(after: encounter, stored: found, at: time)
        }
        if mustEndPause { (record.origin, record.pauseEnd, record.opens) = (.whole, 0, 0) }
        return record
    }

    private mutating func failed(_ failure: NodeFailure, wasWriting: Bool, at now: Instant) -> [Action] {
        if failure.isUnknownError {
            errors.add()
            guard errors.areLasting else { return exchange(nil, writes: 0) }
        } else {
            guard failure.effect == .permanent else { return endExchange(failure, at: now) }
            errors = UnknownErrors()
        }
        refusal = failure
        // A user who may only read the record can still honor the pauses of others.
        return wasWriting ? exchange(nil, writes: 0) : continueAlone(found: nil, isReadable: false, at: now)
    }

    /// A client that cannot write the record starts a pause only for what it has seen itself, and only for itself.
    /// It keeps the handshake, so that a later write can share that pause.
    private mutating func continueAlone(found: BootRecord?, isReadable: Bool, at now: Instant) -> [Action] {
        guard let process else { return endExchange(.nonsense, at: now) }
        let time: Int64 = serverTime(of: now)
        let own: BootRecord? = handshake.map(\.known) ?? view?.record
        let base: BootRecord? = [found, own].compactMap(\.self).first { !process.succeeds($0.process) }
        var record: BootRecord = decide(base, for: process, at: time)
        record.lifetimes.add(unsavedLifetime, at: time)
        let isStored: Bool = isReadable && record.remainingPause(at: time) == found?.remainingPause(at: time)
        view = View(record: record, isStored: isStored, isReadable: isReadable, process: process)
        return endExchange(nil, at: now)
    }

    private mutating func settle(at now: Instant) -> [Action] {
        (handshake, unsavedLifetime, mustEndPause, errors) = (nil, 0, false, UnknownErrors())
        return endExchange(nil, at: now)
    }

    /// A failed write stops no lock, because the view then enforces the pause.
    private mutating func endExchange(_ failure: NodeFailure?, at now: Instant) -> [Action] {
        guard hasCurrentView else { return finish(failure, at: now) }
        checked = process
        return [.publishView] + finish(nil, at: now)
    }

    /// Other clients depend on what this one knows, so it tries again even if it asks for no lock itself.
    private mutating func finish(_ failure: NodeFailure?, at now: Instant) -> [Action] {
        state = .idle
        let isUnfinished: Bool = !isCurrent || hasUnsharedPause(at: now) || errors.areLasting
        guard isConnected, isUnfinished else { return [.finish(failure)] }
        return [.planRetry(errors.retryDelay), .finish(failure)]
    }
}
