/// Gives each new server process the records of the jobs that this client remembers, before it reads them there.
struct WriteBackStateMachine {
    enum State: Equatable {
        case idle
        case writing(Round)
    }

    /// One request for each job.
    struct Round: Equatable {
        let process: ServerProcess.ID
        var unanswered: Int
        var failures: [NodeFailure] = []
    }

    enum Event {
        case connected(ServerProcess.ID)
        case disconnected
        /// A caller waits for the action `finish`.
        case checkWanted
        case retryTimerFired
        case written(NodeFailure?)
    }

    enum Action: Equatable {
        case write([RememberedJob])
        /// The client goes on although the server has refused a job's records.
        case warn(NodeFailure)
        case planRetry(Duration)
        /// Answer all waiting callers.
        case finish(NodeFailure?)
    }

    private(set) var state: State = .idle
    private(set) var jobs: JobMemory = JobMemory()
    /// The process of the last handshake.
    private(set) var process: ServerProcess.ID?
    private(set) var isConnected: Bool = false
    /// The process that has all that `jobs` has, as far as it has accepted that.
    private var restored: ServerProcess.ID?
    private var errors: UnknownErrors = UnknownErrors()
    private var hasWarned: Bool = false

    var isCurrent: Bool { process != nil && restored == process }
    private var isUnfinished: Bool { !isCurrent || errors.areLasting }

    mutating func handle(_ event: Event) -> [Action] {
        switch (event, state) {
        case (.connected(let process), _):
            if process != self.process { errors = UnknownErrors() }
            self.process = process
            isConnected = true
            return state == .idle && isUnfinished ? write() : []
        case (.disconnected, _):
            isConnected = false
            return []
        case (.checkWanted, .idle): return isCurrent ? [.finish(nil)] : write()
        // Without a connection, the next handshake starts a round anyway.
        case (.retryTimerFired, .idle): return isConnected && isUnfinished ? write() : []
        case (.checkWanted, .writing), (.retryTimerFired, .writing): return []
        case (.written(let failure), .writing(var round)):
            round.unanswered -= 1
            if let failure { round.failures.append(failure) }
            state = .writing(round)
            return round.unanswered == 0 ? end(round) : []
        case (.written, .idle): preconditionFailure("An idle write-back gets a response that it has not asked for.")
        }
    }

    /// What a process says before its write-back must not replace what we remember.
    mutating func remember(_ reply: NodeReply, to request: NodeRequest) {
        guard isCurrent else { return }
        if !errors.areLasting || request.changesJob { jobs.note(reply, to: request) }
    }

    private mutating func write() -> [Action] {
        guard let process else { return finish(nil) }
        let remembered: [RememberedJob] = jobs.all
        guard !remembered.isEmpty else { return end(Round(process: process, unanswered: 0)) }
        state = .writing(Round(process: process, unanswered: remembered.count))
        return [.write(remembered)]
    }

    private mutating func end(_ round: Round) -> [Action] {
        guard round.process == process else { return write() }
        if let outage = round.failures.first(where: { $0.effect != .permanent && !$0.isUnknownError }) {
            return finish(isCurrent ? nil : outage)
        }
        if round.failures.contains(where: \.isUnknownError) {
            errors.add()
            guard errors.areLasting else { return write() }
        } else {
            errors = UnknownErrors()
        }
        restored = round.process
        guard let refusal = round.failures.first, !hasWarned else { return finish(nil) }
        hasWarned = true
        return [.warn(refusal)] + finish(nil)
    }

    /// Other clients depend on what this one knows, so it tries again even if it runs no job itself.
    private mutating func finish(_ failure: NodeFailure?) -> [Action] {
        state = .idle
        guard isConnected, isUnfinished else { return [.finish(failure)] }
        return [.planRetry(errors.retryDelay), .finish(failure)]
    }
}

extension NodeRequest {
    fileprivate var changesJob: Bool {
        switch self {
        case .occurrence(let occurrence): occurrence.runID != nil
        case .lastRun(_, let forgotten): forgotten != nil
        case .lastAttempt(_, let written, _): written != nil
        case .firstStart: true
        default: false
        }
    }
}
