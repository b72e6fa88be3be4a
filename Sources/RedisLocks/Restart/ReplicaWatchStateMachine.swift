import Reactor

/// Decides when a client asks a single server about its replicas, and when it asks whether the address still leads to
/// that server. An old primary that stays up after a failover gives no other sign than a replica that is gone.
struct ReplicaWatchStateMachine {
    enum State: Equatable {
        case off
        /// The timer or the reading is expected by `due`.
        case watching(due: Instant)
        /// A check was overdue, for example because this process was suspended. No lock is granted until it has ended.
        case catchingUp(due: Instant)
        case leaving
    }

    /// A response names the epoch in which it was asked for.
    enum Event {
        case connected(ServerProcess.ID, ReplicationReading)
        case disconnected
        case grantWanted
        case timerFired
        case read(ReplicationReading?, epoch: Int)
        case identified(runID: String?, epoch: Int)
    }

    enum Action: Equatable {
        /// Replaces the timer. With `nil`, there is none.
        case setTimer(Instant?)
        case read(epoch: Int)
        case askAddress(epoch: Int)
        case leave(because: String)
        /// Answer the acquires that wait.
        case resume
    }

    /// The pause after a promotion allows for this delay, besides the interval and the time to move.
    private static let tolerance: Duration = .seconds(1)

    private(set) var state: State = .off

    private let fixedTimers: FixedTimers
    private var process: ServerProcess.ID = ServerProcess.ID(runID: "", promotion: "")
    private var schedule: AddressSchedule?
    /// Changes with each connection and each overdue check, so that earlier responses are ignored.
    private var epoch: Int = 0
    private var isAskingAddress: Bool = false

    init(_ fixedTimers: FixedTimers) {
        self.fixedTimers = fixedTimers
    }

    var allowsGrants: Bool {
        switch state {
        case .off, .watching: true
        case .catchingUp, .leaving: false
        }
    }

    mutating func handle(_ event: Event, at now: Instant) -> [Action] {
        switch event {
        case .connected(let process, let reading):
            self.process = process
            schedule = AddressSchedule(reading, at: now)
            beginEpoch()
            return watch(from: now) + [.resume]
        case .disconnected:
            beginEpoch()
            state = .off
            return [.setTimer(nil), .resume]
        case _ where isOverdue(at: now):
            beginEpoch()
            state = .catchingUp(due: now + fixedTimers.checkTimeout)
            return [.setTimer(nil), .read(epoch: epoch)]
        case .grantWanted: return []
        case .timerFired:
            state = state.expecting(by: now + fixedTimers.checkTimeout)
            return [.read(epoch: epoch)]
        case .read(let reading, epoch): return judge(reading, at: now)
        case .identified(let runID, epoch): return identified(runID, at: now)
        case .read, .identified: return []
        }
    }

    private func isOverdue(at now: Instant) -> Bool { state.due.map { now - $0 > Self.tolerance } ?? false }

    private mutating func beginEpoch() {
        epoch += 1
        isAskingAddress = false
    }

    private mutating func watch(from now: Instant) -> [Action] {
        let due: Instant = nextCheck(after: now)
        state = .watching(due: due)
        return [.setTimer(due)]
    }

    private func nextCheck(after now: Instant) -> Instant {
        guard schedule?.mayFailOver == true else { return now + fixedTimers.replicaCheckIntervalWithoutReplicas }
        return now + fixedTimers.replicaCheckInterval
    }

    private mutating func judge(_ reading: ReplicationReading?, at now: Instant) -> [Action] {
        if let reading {
            guard reading.isMaster else { return leave(because: "is a replica now") }
            let present = ServerProcess.ID(runID: process.runID, promotion: reading.promotion)
            guard !present.succeeds(process) else { return leave(because: "has been promoted") }
        }
        let couldFailOver: Bool = schedule?.mayFailOver == true
        let isScheduled: Bool = schedule?.note(reading, at: now) == true
        if allowsGrants { return watch(from: now) + (isScheduled ? askAddress() : []) }
        // A replica may have been promoted and replaced meanwhile, so a full count proves nothing.
        let question: [Action] = couldFailOver || schedule?.mayFailOver == true ? askAddress() : []
        guard isAskingAddress else { return watch(from: now) + [.resume] }
        let due: Instant = nextCheck(after: now)
        state = .catchingUp(due: due)
        return [.setTimer(due)] + question
    }

    private mutating func askAddress() -> [Action] {
        guard !isAskingAddress, !process.runID.isEmpty else { return [] }
        isAskingAddress = true
        return [.askAddress(epoch: epoch)]
    }

    private mutating func identified(_ runID: String?, at now: Instant) -> [Action] {
        isAskingAddress = false
        if let runID, runID != process.runID { return leave(because: "leads to another server process now") }
        if runID != nil { schedule?.noteAnswer() }
        guard case .catchingUp(let due) = state else { return [] }
        // Locks go on, because a server that is full or a slow name server must not stop them.
        if runID == nil { schedule?.noteDoubt(at: now) }
        state = .watching(due: due)
        return [.resume]
    }

    private mutating func leave(because reason: String) -> [Action] {
        beginEpoch()
        state = .leaving
        return [.setTimer(nil), .leave(because: reason)]
    }
}

extension ReplicaWatchStateMachine.State {
    fileprivate var due: Instant? {
        switch self {
        case .watching(let due), .catchingUp(let due): due
        case .off, .leaving: nil
        }
    }

    fileprivate func expecting(by due: Instant) -> Self {
        switch self {
        case .watching: .watching(due: due)
        case .catchingUp: .catchingUp(due: due)
        case .off, .leaving: preconditionFailure("The timer of a replica watch that is \(self) has fired.")
        }
    }
}
