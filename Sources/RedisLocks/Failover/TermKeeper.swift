import Reactor

/// Knows the term of one master, and decides when to inquire again. What it knows may be old: ACQUIRE checks it.
final class TermKeeper {
    typealias Completion = (Result<Term, NodeFailure>) -> Void

    /// `nil` before the master was read.
    private(set) var status: GuardStatus?
    /// Told each change of ``status``.
    var onStatus: (GuardStatus) -> Void = { _ in }
    /// Whether leases are held or tasks wait: then a failed inquiry is repeated unasked.
    var isWanted: () -> Bool = { false }

    /// While locks are taken, replicas are counted this often: somebody may add one.
    private static let recount: Duration = .seconds(10)
    /// During a pause the record is read this often: `redislock init`, or better evidence, may end it.
    private static let reread: Duration = .seconds(1)

    private let master: any ReplicatedMaster
    private let confirmer: Confirmer
    private let rules: TermRules
    private let timers: any TimerScheduler
    private let timeout: Duration
    private var term: Term?
    private var lastInquiry: Instant
    /// By this machine's clock, as of the last reading.
    private var pauseEnd: Instant?
    /// Who waits for the inquiry that is under way; `nil` while there is none.
    private var waiting: [Completion]?
    private var timer: TimerID?
    private var failures = 0
    private var isClosed = false

    init(
        _ master: any ReplicatedMaster, confirmer: Confirmer, rules: TermRules, timers: any TimerScheduler,
        timeout: Duration
    ) {
        self.master = master
        self.confirmer = confirmer
        self.rules = rules
        self.timers = timers
        self.timeout = timeout
        lastInquiry = timers.now
    }

    /// Calls `completion` at once if the term is known, otherwise by `deadline`.
    func withTerm(by deadline: Instant, _ completion: @escaping Completion) {
        guard let term else { return inquire(by: deadline, completion) }
        completion(.success(term))
        if timers.now - lastInquiry >= Self.recount { inquire() }
    }

    /// Asks the master in any case.
    func inquire(by deadline: Instant, _ completion: @escaping Completion) {
        inquire()
        awaitInquiry(by: deadline, completion)
    }

    /// Whether the master pauses, according to the inquiry that is under way, or else the last one.
    func isPausing(by deadline: Instant, _ completion: @escaping (Bool) -> Void) {
        let tell = { completion(self.pauseEnd.map { self.timers.now < $0 } ?? false) }
        if waiting == nil { tell() } else { awaitInquiry(by: deadline) { _ in tell() } }
    }

    private func awaitInquiry(by deadline: Instant, _ completion: @escaping Completion) {
        let answer = timers.once(by: deadline, or: Result<Term, NodeFailure>?.none) { [master] result in
            completion(result ?? .failure(NodeFailure(.notApplied, master.silence)))
        }
        waiting?.append { answer($0) }
    }

    /// The master has another term, or this one's record has changed.
    func forget(_ id: String) {
        if term?.id == id { term = nil }
    }

    /// Also for each new connection: what spares a pause can be seen only until a server resynchronizes in full.
    func inquire() {
        guard waiting == nil else { return }
        waiting = []
        lastInquiry = timers.now
        if let timer = timer.take() { timers.cancel(timer) }
        TermInquiry(master: master, confirmer: confirmer, rules: rules, timers: timers, timeout: timeout) {
            self.inquired($0, $1)
        }.run()
    }

    func close() {
        isClosed = true
        (onStatus, isWanted) = ({ _ in }, { false })
        if let timer = timer.take() { timers.cancel(timer) }
    }

    private func inquired(_ result: Result<Term, NodeFailure>, _ reading: MasterReading?) {
        var delay: Duration?
        switch result {
        case .success(let found):
            (term, failures) = (found, 0)
            if let reading, found.pauseEnd > reading.now { delay = Self.reread }
        case .failure(let failure):
            let isOutdated = reading.map { $0.term != term?.id || rules.surplus(at: $0) != nil } ?? false
            if failure.effect == .permanent || isOutdated { term = nil }
            failures += 1
            if term == nil, failure.effect != .permanent, isWanted() {
                delay = min(.milliseconds(25) * (1 << min(failures, 6)), Self.reread)
            }
        }
        if let reading { note(reading) }
        if let delay, !isClosed { timer = timers.schedule(at: timers.now + delay) { self.inquire() } }
        for completion in waiting.take() ?? [] { completion(result) }
    }

    private func note(_ reading: MasterReading) {
        let replication = LockStatus.Replication(
            master: reading.address, term: reading.term, replicas: reading.replicas.count,
            neededConfirmations: rules.confirmations)
        let pause = term.map { Duration.milliseconds(max($0.pauseEnd - reading.now, 0)) } ?? rules.pause
        var next = GuardStatus(replication: replication, pause: pause, fullPause: rules.pause)
        next.surplus = rules.surplus(at: reading)?.outcome.phrase
        pauseEnd = next.surplus == nil ? lastInquiry + pause : nil
        guard next != status else { return }
        status = next
        onStatus(next)
    }
}

extension TimerScheduler {
    /// A function that passes its first answer on to `completion`. Without one by `deadline`, that gets `fallback`.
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
