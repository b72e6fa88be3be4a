import Reactor

/// Keeps one client's view of the boot record in line with the server's: after each handshake, and when a lease has a
/// lifetime that the record lacks.
final class BootRecordKeeper {
    /// The record as this client has last read or decided it.
    struct View {
        var record: BootRecord
        /// Whether the server has this record's pause, and so enforces it.
        var isStored: Bool
        /// The process for which the view holds, and its hash for ``AcquireRequest/checkedProcess``.
        let process: ServerProcess.ID
        let processHash: Int
    }

    /// A handshake whose consequences are not in the server's record yet.
    private struct Handshake {
        let process: ServerProcess
        let time: Instant
        let known: BootRecord?
        let lastResponse: Instant?
        /// `nil` until the server has been asked, which is rarely necessary.
        var isDurable: Bool?
        var wasFlushed: Bool?
    }

    /// Each further write follows one that another client has won, so this many are rare.
    private static let mostWrites: Int = 8

    private(set) var view: View?
    /// Called when an exchange has ended. After a failure, the view may still be that of an earlier process.
    var onExchange: (NodeFailure?) -> Void = { _ in }

    private let server: any RestartableServer
    private let rules: PauseRules
    private let timers: any TimerScheduler
    private let timeout: Duration
    private var handshake: Handshake?
    private var clock: (server: Int64, own: Instant)
    private var storedState: String = ""
    private var isRefused: Bool = false
    /// The longest lifetime that has yet to reach the server's record.
    private var unsavedLifetime: Int64 = 0
    private var mustEndPause: Bool = false
    private(set) var isExchanging: Bool = false

    init(_ server: any RestartableServer, rules: PauseRules, timers: any TimerScheduler, timeout: Duration) {
        self.server = server
        self.rules = rules
        self.timers = timers
        self.timeout = timeout
        clock = (0, timers.now)
    }

    /// Whether the view is that of the process which has answered the last handshake.
    var isCurrent: Bool { view != nil && view?.process == server.process?.id }
    /// Whether a write has failed that may succeed later.
    var isBehind: Bool { mayWrite && !isExchanging && (handshake != nil || unsavedLifetime > 0) }
    var now: Int64 { serverTime(of: timers.now) }

    private var mayWrite: Bool { rules.writes && !isRefused && view?.process.runID != "" }

    private func serverTime(of instant: Instant) -> Int64 {
        clock.server + instant.nanoseconds(since: clock.own) / 1_000_000
    }

    // MARK: Events

    func connected() {
        guard let process = server.process else { return }
        isRefused = false
        if handshake?.process.id != process.id {
            handshake = Handshake(
                process: process, time: timers.now, known: view?.record, lastResponse: server.lastResponse)
        }
        refresh()
    }

    /// Call this before a lease is granted or renewed. A write that it causes goes ahead of that request.
    func note(lifetime: Int64) {
        let now: Int64 = now
        guard isBehind || view?.record.lifetimes.covers(lifetime, at: now) == false else { return }
        view?.record.lifetimes.add(lifetime, at: now)
        unsavedLifetime = max(unsavedLifetime, lifetime)
        guard mayWrite, !isExchanging, isCurrent else { return }
        exchange(view?.record.change(from: storedState), writes: 1)
    }

    /// For a server that has never granted a lock.
    func endPause() {
        mustEndPause = true
        refresh()
    }

    func refresh() {
        if !isExchanging { exchange(nil, writes: 0) }
    }

    // MARK: Exchanges

    private func exchange(_ change: BootRecord.Change?, writes: Int) {
        isExchanging = true
        server.exchangeRecord(change, deadline: timers.now + timeout) { [self] result in
            // The response may have come on a connection whose handshake has not been reported yet.
            if !isCurrent { connected() }
            switch result {
            case .success(let reading): received(reading, writes: writes)
            case .failure(let failure) where failure.effect == .permanent: continueWithoutRecord()
            case .failure(let failure): finish(failure)
            }
        }
    }

    private func received(_ reading: BootRecord.Reading, writes: Int) {
        clock = (reading.now, timers.now)
        storedState = reading.state
        let stored = BootRecord(reading)
        guard let process = server.process?.id else { return finish(.nonsense) }
        if needsDurability(stored) { return ask(server.checkDurability, for: \.isDurable, writes: writes) }
        if stored == nil, !process.promotion.isEmpty, let handshake, handshake.wasFlushed == nil {
            return ask(server.checkFlush, for: \.wasFlushed, writes: writes)
        }
        var record: BootRecord = decide(stored, for: process)
        record.lifetimes.add(unsavedLifetime, at: reading.now)
        view = View(record: record, isStored: true, process: process, processHash: process.hashValue)
        guard record != stored else { return settle() }
        view?.isStored = record.remainingPause(at: reading.now) == stored?.remainingPause(at: reading.now)
        guard mayWrite, writes < Self.mostWrites else { return finish(nil) }
        exchange(record.change(from: reading.state), writes: writes + 1)
    }

    private func decide(_ stored: BootRecord?, for process: ServerProcess.ID) -> BootRecord {
        // Only a handshake is evidence. Without one, a missing record means a flush.
        var record: BootRecord = stored ?? BootRecord(process: process, origin: .new, contact: now)
        if let handshake, !process.runID.isEmpty {
            let encounter = PauseRules.Encounter(
                process: process, contact: serverTime(of: handshake.time),
                started: handshake.process.started.map(serverTime), isDurable: handshake.isDurable == true,
                wasFlushed: handshake.wasFlushed == true,
                sharesRecord: !isRefused, known: handshake.known, lastResponse: handshake.lastResponse.map(serverTime))
            record = rules.record(after: encounter, stored: stored, at: now)
        }
        if mustEndPause { (record.origin, record.pauseEnd, record.opens) = (.whole, 0, 0) }
        return record
    }

    private func needsDurability(_ stored: BootRecord?) -> Bool {
        guard let handshake, handshake.isDurable == nil, let stored else { return false }
        return handshake.process.id.succeeds(stored.process)
    }

    private func ask(
        _ question: (Instant, @escaping (Bool) -> Void) -> Void, for fact: WritableKeyPath<Handshake, Bool?>,
        writes: Int
    ) {
        let asked: ServerProcess.ID? = handshake?.process.id
        question(timers.now + timeout) { [self] answer in
            if handshake?.process.id == asked { handshake?[keyPath: fact] = answer }
            exchange(nil, writes: writes)
        }
    }

    /// A user who may not read or write the record pauses only for what this client has seen itself.
    private func continueWithoutRecord() {
        guard let process = server.process?.id else { return finish(.nonsense) }
        isRefused = true
        let own: BootRecord? = handshake.map(\.known) ?? view?.record
        let isOfThisProcess: Bool = own.map { !process.succeeds($0.process) } ?? false
        let record: BootRecord = decide(isOfThisProcess ? own : nil, for: process)
        view = View(record: record, isStored: false, process: process, processHash: process.hashValue)
        settle()
    }

    private func settle() {
        (handshake, unsavedLifetime, mustEndPause) = (nil, 0, false)
        finish(nil)
    }

    private func finish(_ failure: NodeFailure?) {
        isExchanging = false
        onExchange(failure)
    }
}
