import DequeModule

enum ReactorJob {
    case swift(UnownedJob)
    case closure(@Sendable () -> Void)
}

/// What is to be done at the end of a turn, or behind it: mostly one thing, for which no array is made.
struct ActionList {
    private var first: ReactorAction?
    private var others: [ReactorAction] = []

    var isEmpty: Bool { first == nil }
    /// Whether it has taken memory.
    var hasRoom: Bool { others.capacity > 0 }

    mutating func append(_ action: ReactorAction) {
        if first == nil { first = action } else { others.append(action) }
    }

    /// Runs them in order, and forgets them. The room is used again, unless a crowd has made it large.
    mutating func run() {
        guard let action = first.take() else { return }
        action.run()
        guard !others.isEmpty else { return }
        for action in others { action.run() }
        others.removeAll(keepingCapacity: others.count <= Self.keptRoom)
    }

    private static let keptRoom = 4096
}

/// What belongs to the holder of the reactor's turn: its job queue, timers and descriptors.
///
/// Its lists run nobody's code while they change. So no two accesses overlap, which is not checked at run time: that would happen
/// several times in each turn.
final class ReactorLoop {
    @exclusivity(unchecked) private(set) var jobs = Deque<ReactorJob>()
    @exclusivity(unchecked) var timers = TimerHeap()
    let descriptors: PollSet
    @exclusivity(unchecked) private(set) var endOfTurn = ActionList()
    /// What is told when the turn is over.
    @exclusivity(unchecked) private(set) var wakeUps = ActionList()
    /// Empty; its room is used again.
    @exclusivity(unchecked) private var spareJobs = Deque<ReactorJob>()
    /// Whether ``jobs`` has the room of a crowd.
    private var isRoomy = false
    /// The descriptors that the reactor's thread polls, while it holds no turn.
    let sleeper = Sleeper()
    /// The descriptors that a caller polls for its answer.
    private let guest = Sleeper()
    private let callersStay: Bool
    private var staying: Staying
    @exclusivity(unchecked) private(set) var napping: Napping
    @exclusivity(unchecked) private var glancing = Glancing()
    /// When the thread will wake by itself; nil for never.
    private var sleepsUntil: Instant?
    /// A timer was set that is due before that.
    private var wakesTooLate = false
    /// How many jobs the last turn had that had any.
    private var lastCrowd = 0

    /// Jobs run before the sockets are looked at again: long enough to gather commands into one write, short enough
    /// that a flood of jobs cannot starve replies and timers.
    private static let jobsPerTurn = 512
    private static let timersPerTurn = 512

    init(wakeUp: CInt, callerPatience: Duration, nap: Duration?) {
        descriptors = PollSet(wakeUp: wakeUp)
        callersStay = callerPatience > .zero
        staying = Staying(patience: callerPatience)
        napping = Napping(length: nap ?? (callersStay ? Staying.nap : Glancing.nap))
    }

    /// Takes over what others have handed in, and leaves them an empty line for more.
    ///
    /// - Parameter swapInbox: exchanges the line that it is given for that of the others.
    func takeJobs(_ swapInbox: (inout Deque<ReactorJob>) -> Void) {
        swapInbox(&spareJobs)
        guard jobs.isEmpty else {
            while let job = spareJobs.popFirst() { jobs.append(job) }
            return
        }
        if isRoomy { jobs = Deque() }
        isRoomy = spareJobs.count > Self.jobsPerTurn
        swap(&jobs, &spareJobs)
    }

    func addJob(_ job: ReactorJob) { jobs.append(job) }
    func addToEndOfTurn(_ action: ReactorAction) { endOfTurn.append(action) }
    func addWakeUp(_ action: ReactorAction) { wakeUps.append(action) }

    func runTurn(on reactor: Reactor) {
        runJobs(on: reactor, after: 0)
        endTurn()
    }

    /// A turn of the reactor's thread.
    func runOwnTurn(on reactor: Reactor) {
        let hasJobs = !jobs.isEmpty
        runTurn(on: reactor)
        // The request of a caller who found the thread awake is watched for in any case.
        if hasJobs, !reactor.isAwaited { napping.threadHasWorked() }
    }

    /// The first turn of a caller, whose `work` need not stand in line.
    func runBorrowedTurn(on reactor: Reactor, with work: () -> Void) {
        // As the thread would have: late answers, the end of a connection, or a reply that would be taken for this request's.
        if napping.isOn { readSockets() }
        work()
        runJobs(on: reactor, after: 1)
        endTurn()
    }

    /// - Parameter done: how many this turn has run already.
    private func runJobs(on reactor: Reactor, after done: Int) {
        var count = done
        while count < Self.jobsPerTurn, let job = jobs.popFirst() {
            count += 1
            switch job {
            case .swift(let job):
                job.runSynchronously(
                    isolatedTo: reactor.asUnownedSerialExecutor(),
                    taskExecutor: reactor.asUnownedTaskExecutor()
                )
            case .closure(let work): work()
            }
        }
        if count > 0 { lastCrowd = count }
    }

    private func endTurn() {
        guard !endOfTurn.isEmpty else { return }
        var actions = ActionList()
        swap(&actions, &endOfTurn)
        actions.run()
        if actions.hasRoom, endOfTurn.isEmpty { endOfTurn = actions }
    }

    /// - Parameter spare: an empty one, whose room the next turn uses.
    func takeWakeUps(for spare: inout ActionList) {
        swap(&wakeUps, &spare)
    }

    /// Whether jobs come several at a time: then the reactor's thread should gather them.
    var isCrowded: Bool { lastCrowd > 1 }

    /// Prepares the sleep. Returns its nanoseconds, -1 for ever.
    ///
    /// - Parameter isAwaited: somebody waits for what may come in.
    func fallAsleep(block: Bool, isAwaited: Bool) -> Int64 {
        let isWorthIt = callersStay ? staying.isWorthANap(at: .now) : glancing.isWorthANap
        let nap = napping.thread(liesDown: block && !isAwaited && isWorthIt, at: .now)
        sleeper.lieDown(with: descriptors, isNapping: nap != nil)
        sleepsUntil = timers.nextDeadline()
        if let nap { sleepsUntil = min(sleepsUntil ?? nap, nap) }
        wakesTooLate = false
        return block ? pollTimeout() : 0
    }

    /// In a borrowed turn, lets the caller take its answer by itself, if it can.
    func fetchAnswer(on reactor: Reactor) {
        guard isAnswerAwaited(on: reactor) else { return }
        if callersStay { stay(on: reactor) } else { glance(on: reactor) }
    }

    /// Whether a request is under way, and no caller has been answered in this turn.
    private func isAnswerAwaited(on reactor: Reactor) -> Bool { wakeUps.isEmpty && !reactor.isLendingTurns }

    /// Delivers what is there, and waits for nothing: see ``Glancing``.
    private func glance(on reactor: Reactor) {
        guard glancing.isWorthIt else { return glancing.callerLeaves(isAnswered: false) }
        look(on: reactor)
        if isAnswerAwaited(on: reactor), case let start = Instant.now, glancing.givesWay(at: start) {
            Platform.giveWay()
            glancing.gaveWay(from: start, until: .now)
            look(on: reactor)
        }
        glancing.callerLeaves(isAnswered: !isAnswerAwaited(on: reactor))
    }

    private func look(on reactor: Reactor) {
        readSockets()
        runTurn(on: reactor)
    }

    /// Delivers what has come in, whether or not the reactor's thread watches for it.
    private func readSockets() {
        if let lone = descriptors.loneReader { return lone.tryReading() }
        _ = guest.look(at: descriptors, atMost: .zero)
        deliver(what: guest)
    }

    /// Polls the sockets and delivers answers, until none is awaited or the patience ends.
    ///
    /// Only while the reactor's thread naps (see ``Napping``): else it would wake up for the same answers.
    private func stay(on reactor: Reactor) {
        guard napping.isOn else { return }
        let end = Instant.now + staying.patience
        while isAnswerAwaited(on: reactor) {
            let rest = end - .now
            guard rest > .zero else { return staying.stayedInVain(until: .now) }
            let isWanted = guest.look(at: descriptors, atMost: rest)
            deliver(what: guest)
            runTurn(on: reactor)
            if isWanted { return }
        }
        staying.wasAnswered()
    }

    /// At the end of a borrowed turn. Returns whether it has left something that the sleeping thread does not know of.
    func callerLeaves(awaiting isAwaited: Bool) -> Bool {
        glancing.turnIsReturned(awaiting: isAwaited)
        if napping.callerLeaves(awaiting: isAwaited) { return true }
        return wakesTooLate || !jobs.isEmpty || !endOfTurn.isEmpty || descriptors.isStale
    }

    func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> TimerID {
        if !wakesTooLate { wakesTooLate = sleepsUntil.map { deadline < $0 } ?? true }
        return timers.schedule(at: deadline, action)
    }

    /// Hands out what the last wait found, then fires what is due. Each step may cancel the next.
    func deliver() {
        deliver(what: sleeper)
        // Nobody may have read the sockets during the nap. That comes before the timers, or answers would time out.
        if napping.threadIsUp() { readSockets() }
        let now = Instant.now
        // The thread meant to sleep until the first timer. Only one that was set since may be due before.
        guard wakesTooLate || sleepsUntil.map({ $0 <= now }) ?? false else { return }
        var budget = Self.timersPerTurn
        while budget > 0, let action = timers.popDue(at: now) {
            budget -= 1
            napping.threadHasWorked()
            action.run()
        }
    }

    private func deliver(what sleeper: Sleeper) {
        while let event = sleeper.takeEvent() {
            guard let (handler, readiness) = descriptors.prepareDelivery(of: event) else { continue }
            handler.ready(readiness)
        }
    }

    /// Fires what waits now. What the actions schedule is for the next turn, so that one which always schedules another
    /// cannot keep the jobs that would stop it from running.
    func fireAllTimers() {
        for timer in timers.waiting { timers.cancel(timer)?.run() }
    }

    /// Nanoseconds until the next timer; -1 for ever.
    private func pollTimeout() -> Int64 {
        guard let deadline = sleepsUntil else { return -1 }
        let rest = deadline.nanoseconds(since: .now)
        // `poll` does not count the time while the machine sleeps, but a holder whose lease ended meanwhile must hear
        // of it soon. So a long wait is split: each part is an eighth of what is left, and at least a second.
        let second: Int64 = 1_000_000_000
        return rest < second ? max(rest, 0) : min(max(rest / 8, second), 86_400 * second)
    }
}
