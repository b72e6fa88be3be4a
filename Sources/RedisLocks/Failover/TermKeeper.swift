import Reactor

/// Performs what a master's ``TermStateMachine`` decides, and answers the requests that wait for an inquiry.
final class TermKeeper {
    typealias Completion = (Result<Term, NodeFailure>) -> Void

    /// Called whenever ``status`` changes.
    var onStatus: (GuardStatus) -> Void = { _ in }
    /// Whether leases are held or tasks wait, in which case a failed inquiry is retried automatically.
    var isWanted: () -> Bool = { false }

    private let master: any ReplicatedMaster
    private let confirmer: Confirmer
    private let rules: TermRules
    private let timers: any TimerScheduler
    private let timeout: Duration
    private var machine: TermStateMachine
    /// The requests that wait for the current inquiry.
    private var waiting: [Completion] = []
    private var timer: TimerID?
    private var isClosed: Bool = false

    init(
        _ master: any ReplicatedMaster, confirmer: Confirmer, rules: TermRules, timers: any TimerScheduler,
        timeout: Duration
    ) {
        self.master = master
        self.confirmer = confirmer
        self.rules = rules
        self.timers = timers
        self.timeout = timeout
        machine = TermStateMachine(rules, at: timers.now)
    }

    var status: GuardStatus? {
        var status: GuardStatus? = machine.status
        status?.doubt = master.doubt
        return status
    }

    /// Calls `completion` at once if the term is known, otherwise by `deadline`.
    func withTerm(by deadline: Instant, _ completion: @escaping Completion) {
        guard let term = machine.term else { return inquire(by: deadline, completion) }
        completion(.success(term))
        machine.used(at: timers.now).forEach(perform)
    }

    /// Asks the master even if the term is known.
    func inquire(by deadline: Instant, _ completion: @escaping Completion) {
        inquire()
        awaitInquiry(by: deadline, completion)
    }

    /// Also called for each new connection, because the evidence that makes a pause unnecessary is lost once a server
    /// resynchronizes in full.
    func inquire() { machine.inquire(at: timers.now).forEach(perform) }

    /// Whether the master pauses, according to the inquiry that is under way, or else the last one.
    func isPausing(by deadline: Instant, _ completion: @escaping (Bool) -> Void) {
        let tell = { completion(self.machine.isPausing(at: self.timers.now)) }
        if machine.isInquiring { awaitInquiry(by: deadline) { _ in tell() } } else { tell() }
    }

    func forget(_ id: String) { machine.forget(id) }

    func close() {
        isClosed = true
        onStatus = { _ in }
        isWanted = { false }
        if let timer = timer.take() { timers.cancel(timer) }
    }

    private func awaitInquiry(by deadline: Instant, _ completion: @escaping Completion) {
        let answer = timers.once(by: deadline, or: Result<Term, NodeFailure>?.none) { [master] result in
            completion(result ?? .failure(NodeFailure(.notApplied, master.silence)))
        }
        waiting.append { answer($0) }
    }

    private func perform(_ action: TermStateMachine.Action) {
        switch action {
        case .inquire:
            if let timer = timer.take() { timers.cancel(timer) }
            TermInquiry(master: master, confirmer: confirmer, rules: rules, timers: timers, timeout: timeout) {
                self.inquired($0, $1)
            }.run()
        case .inquireAfter(let delay):
            if !isClosed { timer = timers.schedule(at: timers.now + delay) { self.inquire() } }
        case .report(var status):
            status.doubt = master.doubt
            onStatus(status)
        }
    }

    private func inquired(_ result: Result<Term, NodeFailure>, _ reading: MasterReading?) {
        let answered = waiting
        waiting = []
        machine.inquired(result, reading, isWanted: isWanted()).forEach(perform)
        for completion in answered { completion(result) }
    }
}

extension TimerScheduler {
    /// Returns a function that forwards only its first call to `completion`. If it is not called by `deadline`,
    /// `completion` gets `fallback`.
    func once<Answer>(
        by deadline: Instant, or fallback: Answer, _ completion: @escaping (Answer) -> Void
    ) -> (Answer) -> Void {
        var pending: ((Answer) -> Void)? = completion
        let timer = schedule(at: deadline) { pending.take()?(fallback) }
        return { answer in
            guard let completion = pending.take() else { return }
            self.cancel(timer)
            completion(answer)
        }
    }
}
