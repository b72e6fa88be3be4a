import Reactor

/// Brings each new server process up to date before this client relies on it: first the boot record, then the jobs.
///
/// It also updates the record when a lease has a lifetime that the record lacks.
struct ProcessCheckStateMachine {
    enum State: Equatable {
        case idle
        /// The record is being read or written. `writes` counts the writes since the machine was last idle.
        case exchanging(writes: Int)
        case asking(Question, of: ServerProcess.ID, writes: Int)
        case restoring(Restoration)
    }

    /// The write-back of the jobs' records.
    struct Restoration: Equatable {
        let process: ServerProcess.ID
        var unanswered: Int
        var outage: NodeFailure?
        var isExchangeDue: Bool = false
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
        case answered(Bool)
        case restored(NodeFailure?)
    }

    enum Action: Equatable {
        case exchange(BootRecord.Change?)
        case ask(Question)
        case restore([RememberedJob])
        case publishView
        case planRetry
        /// Answer all waiting callers.
        case finish(NodeFailure?)
    }

    /// The record as this client has last read or decided it.
    struct View {
        var record: BootRecord
        /// Whether the server has this record's pause, and so enforces it.
        var isStored: Bool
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
    }

    /// Each further write follows one that another client has won, so this many are rare.
    private static let mostWrites: Int = 8

    private(set) var state: State = .idle
    private(set) var view: View?
    private(set) var jobs: JobMemory = JobMemory()
    /// The process of the last handshake.
    private(set) var process: ServerProcess.ID?
    private(set) var isConnected: Bool = false

    private let rules: PauseRules
    private var handshake: Handshake?
    /// The last reading of the record, and when it arrived.
    private var stored: (reading: BootRecord.Reading, time: Instant)
    private var isRecordRefused: Bool = false
    /// The longest lifetime that has yet to reach the server's record.
    private var unsavedLifetime: Int64 = 0
    private var mustEndPause: Bool = false
    /// The process that has all that `jobs` has.
    private var restored: ServerProcess.ID?

    init(_ rules: PauseRules, at now: Instant) {
        self.rules = rules
        stored = (BootRecord.Reading(state: "", pauseEnd: "", now: 0), now)
    }

    /// Whether the process of the view has been checked. It may have been replaced since.
    var isComplete: Bool { restored != nil && restored == view?.process }
    /// Whether the process of the last handshake has been checked.
    var isCurrent: Bool { isComplete && hasCurrentView }

    private var hasCurrentView: Bool { view != nil && view?.process == process }
    private var mayWrite: Bool { rules.writes && !isRecordRefused && view?.process.runID != "" }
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
            return hasCurrentView ? restoreJobs(at: now) : refresh()
        case (.checkWanted, _): return []
        case (.refreshWanted, _): return hasCurrentView ? refresh() : []
        case (.leasing(let lifetime), _): return note(lifetime, at: now)
        case (.initialized, _):
            mustEndPause = true
            return refresh()
        // Without a connection, the next handshake starts a check anyway.
        case (.retryTimerFired, _): return isConnected ? refresh() : []
        case (.exchanged(.success(let reading)), .exchanging(let writes)):
            stored = (reading, now)
            return received(BootRecord(reading), writes: writes, at: now)
        case (.exchanged(.failure(let failure)), .exchanging):
            return failure.effect == .permanent ? continueWithoutRecord(at: now) : endExchange(failure, at: now)
        case (.answered(let answer), .asking(let question, let asked, let writes)):
            if handshake?.process.id == asked { handshake?.answers[question] = answer }
            return exchange(nil, writes: writes)
        case (.restored(let failure), .restoring(let restoration)): return restored(restoration, failure, at: now)
        case (.exchanged, _), (.answered, _), (.restored, _):
            preconditionFailure("A check that is \(state) gets a response that it has not asked for.")
        }
    }

    /// What an unchecked process says must not replace what we remember.
    mutating func remember(_ reply: NodeReply, to request: NodeRequest) {
        if rules.writes, isCurrent { jobs.note(reply, to: request) }
    }

    private mutating func connected(to process: ServerProcess, lastResponse: Instant?, at now: Instant) -> [Action] {
        self.process = process.id
        isConnected = true
        isRecordRefused = false
        if handshake?.process.id != process.id {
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
    private mutating func refresh() -> [Action] {
        switch state {
        case .idle: return exchange(nil, writes: 0)
        case .exchanging, .asking: return []
        case .restoring(var restoration):
            restoration.isExchangeDue = true
            state = .restoring(restoration)
            return []
        }
    }

    private mutating func exchange(_ change: BootRecord.Change?, writes: Int) -> [Action] {
        state = .exchanging(writes: writes)
        return [.exchange(change)]
    }

    private mutating func received(_ found: BootRecord?, writes: Int, at now: Instant) -> [Action] {
        guard let process else { return endExchange(.nonsense, at: now) }
        if let question = openQuestion(found) {
            state = .asking(question, of: process, writes: writes)
            return [.ask(question)]
        }
        let time: Int64 = serverTime(of: now)
        var record: BootRecord = decide(found, for: process, at: time)
        record.lifetimes.add(unsavedLifetime, at: time)
        let isStored: Bool = record.remainingPause(at: time) == found?.remainingPause(at: time)
        view = View(record: record, isStored: isStored, process: process)
        guard record != found else { return settle(at: now) }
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

    private func decide(_ found: BootRecord?, for process: ServerProcess.ID, at time: Int64) -> BootRecord {
        // Only a handshake is evidence. Without one, a missing record means a flush.
        var record: BootRecord = found ?? BootRecord(process: process, origin: .new, contact: time)
        if let handshake, !process.runID.isEmpty {
            let encounter = PauseRules.Encounter(
                process: process, contact: serverTime(of: handshake.time),
                started: handshake.process.started.map(serverTime), isDurable: handshake.answers[.isDurable] == true,
                wasFlushed: handshake.answers[.wasFlushed] == true, sharesRecord: !isRecordRefused,
                known: handshake.known, lastResponse: handshake.lastResponse.map(serverTime))
            record = rules.record(after: encounter, stored: found, at: time)
        }
        if mustEndPause { (record.origin, record.pauseEnd, record.opens) = (.whole, 0, 0) }
        return record
    }

    /// A user who may not read or write the record pauses only for what this client has seen itself.
    private mutating func continueWithoutRecord(at now: Instant) -> [Action] {
        guard let process else { return endExchange(.nonsense, at: now) }
        isRecordRefused = true
        let own: BootRecord? = handshake.map(\.known) ?? view?.record
        let isOfThisProcess: Bool = own.map { !process.succeeds($0.process) } ?? false
        let record: BootRecord = decide(isOfThisProcess ? own : nil, for: process, at: serverTime(of: now))
        view = View(record: record, isStored: false, process: process)
        return settle(at: now)
    }

    private mutating func settle(at now: Instant) -> [Action] {
        (handshake, unsavedLifetime, mustEndPause) = (nil, 0, false)
        return endExchange(nil, at: now)
    }

    /// A failed write stops no lock, because the view then enforces the pause.
    private mutating func endExchange(_ failure: NodeFailure?, at now: Instant) -> [Action] {
        hasCurrentView ? [.publishView] + restoreJobs(at: now) : finish(failure, at: now)
    }

    // MARK: The jobs

    private mutating func restoreJobs(at now: Instant) -> [Action] {
        guard !isComplete, let process = view?.process else { return finish(nil, at: now) }
        let remembered: [RememberedJob] = jobs.all
        guard !remembered.isEmpty else {
            restored = process
            return finish(nil, at: now)
        }
        state = .restoring(Restoration(process: process, unanswered: remembered.count))
        return [.restore(remembered)]
    }

    private mutating func restored(_ restoration: Restoration, _ failure: NodeFailure?, at now: Instant) -> [Action] {
        var restoration: Restoration = restoration
        restoration.unanswered -= 1
        if failure?.effect != .permanent { restoration.outage = restoration.outage ?? failure }
        state = .restoring(restoration)
        guard restoration.unanswered == 0 else { return [] }
        if restoration.outage == nil { restored = restoration.process }
        return restoration.isExchangeDue ? exchange(nil, writes: 0) : finish(restoration.outage, at: now)
    }

    /// Other clients depend on what this one knows, so it tries again even if it asks for no lock itself.
    private mutating func finish(_ failure: NodeFailure?, at now: Instant) -> [Action] {
        state = .idle
        let isUnfinished: Bool = !isCurrent || hasUnsharedPause(at: now)
        return isConnected && isUnfinished ? [.planRetry, .finish(failure)] : [.finish(failure)]
    }
}
