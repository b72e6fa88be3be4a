import Reactor

/// What is known of one master's term, and when to inquire again. It may be out of date: ACQUIRE checks it.
struct TermStateMachine {
    enum State: Equatable {
        /// The next request that needs the term starts an inquiry.
        case unknown
        /// Requests go on with the term that was known before, if there is one.
        case inquiring(Term?)
        case known(Term)
        /// The master grants nothing yet. Its record is read again soon: `redislock init`, or better evidence, may end the pause.
        case pausing(Term)
        /// An inquiry has failed while leases are held or tasks wait, and will be repeated.
        case retrying
    }

    enum Action: Equatable {
        /// Cancel the timer, and run a ``TermInquiry``.
        case inquire
        case inquireAfter(Duration)
        case report(GuardStatus)
    }

    /// While locks are taken, replicas are counted this often: somebody may add one.
    private static let recountInterval: Duration = .seconds(10)
    private static let rereadInterval: Duration = .seconds(1)

    private(set) var state: State = .unknown
    /// `nil` before the master was read.
    private(set) var status: GuardStatus?

    private let rules: TermRules
    private var lastInquiry: Instant
    /// The end of the pause on the local clock, as of the last reading.
    private var pauseEnd: Instant?
    private var failures: Int = 0

    init(_ rules: TermRules, at now: Instant) {
        self.rules = rules
        lastInquiry = now
    }

    var term: Term? {
        switch state {
        case .inquiring(let term): term
        case .known(let term), .pausing(let term): term
        case .unknown, .retrying: nil
        }
    }

    var isInquiring: Bool { if case .inquiring = state { true } else { false } }

    func isPausing(at now: Instant) -> Bool { pauseEnd.map { now < $0 } ?? false }

    /// A request has used the known term.
    mutating func used(at now: Instant) -> [Action] {
        now - lastInquiry >= Self.recountInterval ? inquire(at: now) : []
    }

    /// Starts an inquiry, unless one is already under way.
    mutating func inquire(at now: Instant) -> [Action] {
        guard !isInquiring else { return [] }
        state = .inquiring(term)
        lastInquiry = now
        return [.inquire]
    }

    /// Discards a term, because the master is in another one or the term's record has changed.
    mutating func forget(_ id: String) {
        if term?.id == id { state = isInquiring ? .inquiring(nil) : .unknown }
    }

    /// Handles an inquiry's result and its last reading, if any. `isWanted` says whether leases are held or tasks wait.
    mutating func inquired(_ result: Result<Term, NodeFailure>, _ reading: MasterReading?, isWanted: Bool) -> [Action] {
        precondition(isInquiring, "A term that is \(state) gets the result of an inquiry.")
        let plan: [Action] =
            switch result {
            case .success(let term): found(term, reading)
            case .failure(let failure): failed(failure, reading, isWanted: isWanted)
            }
        return (reading.map { note($0) } ?? []) + plan
    }

    private mutating func found(_ term: Term, _ reading: MasterReading?) -> [Action] {
        let isPausing = reading.map { term.pauseEnd > $0.now } ?? false
        failures = 0
        state = isPausing ? .pausing(term) : .known(term)
        return isPausing ? [.inquireAfter(Self.rereadInterval)] : []
    }

    private mutating func failed(_ failure: NodeFailure, _ reading: MasterReading?, isWanted: Bool) -> [Action] {
        failures += 1
        let isOutdated = reading.map { $0.term != term?.id || rules.surplus(at: $0) != nil } ?? false
        if let term, failure.effect != .permanent, !isOutdated {
            state = .known(term)
            return []
        }
        // A master that redirects the inquiry does not serve the slot of our locks, and so needs no term.
        guard isWanted, failure.effect != .permanent, failure.redirection == nil else {
            state = .unknown
            return []
        }
        state = .retrying
        return [.inquireAfter(min(.milliseconds(25) * (1 << min(failures, 6)), Self.rereadInterval))]
    }

    private mutating func note(_ reading: MasterReading) -> [Action] {
        let replication = LockStatus.Replication(
            master: reading.address, term: reading.term, replicas: reading.replicas.count,
            neededConfirmations: rules.confirmations)
        let pause = term.map { Duration.milliseconds(max($0.pauseEnd - reading.now, 0)) } ?? rules.pause
        var next = GuardStatus(replication: replication, pause: pause, fullPause: rules.pause)
        next.surplus = rules.surplus(at: reading)?.outcome.phrase
        next.isPausePending = reading.pauseEnd == nil && !rules.recordsTerms
        next.initAdvice = rules.initAdvice
        pauseEnd = next.surplus == nil ? lastInquiry + pause : nil
        guard next != status else { return [] }
        status = next
        return [.report(next)]
    }
}
