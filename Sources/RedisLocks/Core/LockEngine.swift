import Reactor
import Synchronization

/// The shell around the lock's state machines: sends what they decide, on one executor.
///
/// Everything a lock does between the caller's request and the answer happens here, on the Reactor: fan-out, replies,
/// timers, renewal. A caller crosses threads at most once each way. Nothing of the user's runs here.
///
/// What is marked `@exclusivity(unchecked)` calls nobody while it changes. So no two accesses overlap, and that need not be checked at run
/// time: fifty times for each lock, it took a twelfth of the client's work.
package actor LockEngine {
    nonisolated let runtime: LockRuntime
    package nonisolated var unownedExecutor: UnownedSerialExecutor { runtime.reactor.asUnownedSerialExecutor() }

    let settings: EngineSettings
    /// Tells the world outside what happened. Called on the Reactor: must only pass it on.
    let report: @Sendable (EngineEvent) -> Void

    var nodes: [any LockNode] = []
    var labels: [String] = []
    var readiness = Readiness.unknown
    /// No new requests are taken.
    var isClosing = false { didSet { updateLending() } }
    /// The connections are gone.
    var isClosed = false
    var closeWaiters: [CheckedContinuation<Void, Never>] = []
    @exclusivity(unchecked) var generator: Dice
    /// The zero point of the time grid on which all leases renew.
    let origin: Instant
    /// What the nodes' answers have told of their clocks.
    @exclusivity(unchecked) var clocks: ClockWatch
    @exclusivity(unchecked) var proposals = Proposals()
    /// Those of several nodes that have accepted or refused a token, and have not failed since. Plain commands would tell nothing of the
    /// others, and would not begin the quarantine of one that has restarted.
    var voters = NodeSet()
    var readings: [ObjectIdentifier: ClockReading] = [:]
    /// Why a node did not answer the last time it was asked; `nil` when it did.
    var absences: [NodeReport.Outcome?] = []
    /// When each node last failed to answer. Only meaningful where ``absences`` has a value.
    var silences: [Instant?] = []
    /// Why the last answer of a node that is there was no vote, whoever it was given to: for metrics only.
    var abstentions: [NodeReport.Outcome?] = []

    /// Whether the nodes are asked to tell of changes.
    var isWatchingNodes = false
    /// Whether other processes may want the same names. If so, a task that asks again right after each release pauses
    /// now and then.
    private(set) var hasRivals: Bool
    @exclusivity(unchecked) var contended = ContendedNames()
    @exclusivity(unchecked) var refusedLately = RefusedNames()
    @exclusivity(unchecked) var rows = InterruptedRows()
    /// When it was last reported that waiters are told of changes that are none.
    var lastToldInVain: Instant?

    /// When this process last paused after a row of hand-offs, to let others in.
    var lastStepBack: Instant?
    /// How long the rows lasted that have ended since the last long pause.
    var timeInRows = Duration.zero

    private nonisolated let lastID = Atomic<WaitLine.ID>(0)
    private nonisolated let hasAnswered = Atomic<Bool>(false)
    @exclusivity(unchecked) var line = WaitLine()
    private nonisolated let waiting = WaiterCount()
    package nonisolated var waiterCount: Int { waiting.number.load(ordering: .relaxed) }
    nonisolated let relays = OpenRelays()
    @exclusivity(unchecked) var leases = IDTable<LeaseRecord>()
    /// How many waiters have an attempt under way.
    private var attempting = 0
    /// How many releases wait for their answers.
    var releasing = 0
    /// How many of them no task waits for.
    private var pipelined = 0 { didSet { updateLending() } }
    /// How many background releases wait for a server that may stand still.
    var patientReleases = 0
    /// Goes off when the last lease with a body is released during shutdown.
    var onLeasesGone: (() -> Void)?

    /// Whether the nodes have had the time of a connection attempt to get ready: the first request may take longer.
    enum Readiness {
        case unknown
        case connecting(waiting: [() -> Void])
        case known
    }

    package init(
        runtime: LockRuntime, settings: EngineSettings, report: @escaping @Sendable (EngineEvent) -> Void
    ) {
        self.runtime = runtime
        self.settings = settings
        self.report = report
        hasRivals = runtime.hasRivals
        generator = Dice(source: runtime.makeGenerator())
        origin = runtime.timers.now
        clocks = ClockWatch(settings, nodes: 0, origin: origin)
    }

    package func expectRivals() { hasRivals = true }

    var now: Instant { runtime.timers.now }

    package nonisolated func nextID() -> WaitLine.ID {
        lastID.wrappingAdd(1, ordering: .relaxed).newValue
    }

    // MARK: Requests from outside

    /// A request of the current task, for ``acquire(_:)``. One object holds it all: what a waiting task keeps itself, it keeps
    /// several times over.
    ///
    /// - Parameter held: names that the caller has already, and keeps until it has these as well.
    package nonisolated func request(
        _ terms: LockTerms, wait: Duration, hasBody: Bool, holding held: [LockName] = []
    ) -> Waiter {
        Waiter(
            id: nextID(), terms, started: runtime.timers.now, wait: wait, hasBody: hasBody, holding: held, of: self)
    }

    /// Waits for the names and takes them.
    ///
    /// Not isolated, like ``release(_:_:)``, to save thread switches: one hands the request over, one brings the
    /// answer. While the Reactor's thread sleeps, the caller even runs the request itself, and takes an answer that is there at once.
    @inline(__always)  // One frame less for each task that waits.
    package nonisolated func acquire(_ waiter: Waiter) async -> AcquireResult {
        if Task.isCancelled { return .failed(.cancelledWait(waiter.terms.nameStrings)) }
        defer { takeAnswer() }
        // Closures that capture one object take no room in the task.
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { waiter.suspend($0) }
        } onCancel: {
            waiter.cancel()
        }
    }

    /// A task that has just suspended wants names.
    nonisolated func submit(_ waiter: Waiter) {
        if !enter(waiter) { runtime.reactor.execute { waiter.enterEngine() } }
        // The handler may have run before there was a waiter to be cancelled.
        if waiter.isCancelled { cancelSoon(waiter) }
    }

    /// Runs behind the request, whose waiter has been admitted by then.
    nonisolated func cancelSoon(_ waiter: Waiter) {
        runtime.reactor.execute {
            self.assumeIsolated(with: waiter) { $0.cancelWaiter($1.id, of: $1.terms.names) }
        }
    }

    /// Joins the relay of a local holder, which can pass its lease on without the engine. `false` when the engine must
    /// handle the request.
    private nonisolated func enter(_ waiter: Waiter) -> Bool {
        guard waiting.number.wrappingAdd(1, ordering: .relaxed).newValue <= settings.maximumWaiters else {
            waiter.complete(.failed(.tooManyWaiters(waiter.terms.nameStrings, settings.maximumWaiters)))
            return true
        }
        return relays.find(waiter.terms.names[0])?.join(waiter) ?? false
    }

    /// The same for a caller on the engine's executor, such as a simulation. `completion` is called exactly once, possibly
    /// before this returns.
    package func request(
        _ id: WaitLine.ID, _ terms: LockTerms, wait: Duration, hasBody: Bool,
        completion: @escaping @Sendable (AcquireResult) -> Void
    ) {
        let now = now
        let caller = Waiter.Caller.closure { [waiting] in
            waiting.number.wrappingSubtract(1, ordering: .relaxed)
            completion($0)
        }
        let waiter = Waiter(id: id, terms, started: now, wait: wait, hasBody: hasBody, of: self, caller: caller)
        if !enter(waiter) { admit(waiter) }
    }

    func admit(_ waiter: Waiter) {
        let terms = waiter.terms
        if isClosing { return waiter.complete(.failed(.closedClient(terms.nameStrings))) }
        openNodes()
        // Tasks in relays are not in the line yet, and may wait for what this task holds.
        if !waiter.held.isEmpty, line.hasSets { for relay in relays.all { recall(relay) } }
        if waiter.mayQueue {
            // One may have been opened since the caller looked.
            if relays.find(terms.names[0])?.join(waiter) ?? false { return }
            // Tasks that wait there came first.
            recallRelays(of: terms.names)
        }
        admit(waiter, mayQueue: waiter.mayQueue)
    }

    /// Gives the names back, or passes them on. Not cancellable, bounded in time.
    @inline(__always)  // See ``LockCore/release(_:)``.
    nonisolated func release(_ grant: Grant) async -> ReleaseResult {
        if let relay = grant.relay, relay.pass(from: grant.id, at: runtime.timers.now) {
            // Lets the new holder run on this thread now, which is faster than waking another thread for it.
            await Task.yield()
            return .released
        }
        defer { takeAnswer() }
        return await withUnsafeContinuation { grant.release(by: $0) }
    }

    /// Gives the names back, and returns when that is written, or waits behind a socket that is full.
    ///
    /// - Returns: the answer, if it is known by then; `nil` means that it will be reported.
    nonisolated func beginRelease(_ grant: Grant) async -> ReleaseResult? {
        let (id, relay, names, held) = (grant.id, grant.relay, grant.state.names, grant.held)
        if let relay, relay.pass(from: id, at: runtime.timers.now) {
            await Task.yield()
            return .released
        }
        defer { takeAnswer() }
        return await withUnsafeContinuation { continuation in
            runtime.reactor.execute {
                self.assumeIsolated { engine in
                    let known = Box<ReleaseResult?>(nil)
                    var isEarly = true
                    engine.finish(id, relay) { result in
                        if isEarly { return known.value = result }
                        engine.pipelined -= 1
                        guard result != .released || engine.runtime.tellsOfSuccess else { return }
                        engine.report(.released(names, result, held: held))
                    }
                    isEarly = false
                    if known.value == nil { engine.pipelined += 1 }
                    let answer = known.value
                    self.tell { continuation.resume(returning: answer) }
                }
            }
        }
    }

    /// `assumeIsolated`, for a function that captures nothing. The standard library's takes memory twice, and a thousand
    /// instructions (Swift 6.3), which each lock and each release would spend.
    nonisolated func assumeIsolated<Argument>(
        with argument: Argument, _ body: @escaping (isolated LockEngine, Argument) -> Void
    ) {
        runtime.reactor.checkIsolated()
        // Guard: the line above. `isolated` concerns only the compiler's checks, and not how a function is called; the standard
        // library relies on that, too.
        unsafeBitCast(body, to: ((LockEngine, Argument) -> Void).self)(self, argument)
    }

    /// The same for the answer of a node.
    nonisolated func assumeIsolated<Caller: AnyObject>(
        with caller: Caller, _ response: NodeResponse, tag: Int,
        _ body: @escaping (isolated LockEngine, Caller, NodeResponse, Int) -> Void
    ) {
        runtime.reactor.checkIsolated()
        unsafeBitCast(body, to: ((LockEngine, Caller, NodeResponse, Int) -> Void).self)(self, caller, response, tag)
    }

    /// A task is about to hear that it need not wait any more.
    nonisolated func leaves() {
        waiting.number.wrappingSubtract(1, ordering: .relaxed)
    }

    /// Resumes a task: from the Reactor, when the turn is over, and so when all that was sent in it has been written. Who hears of a
    /// release that is not waited for, or of a wait that was cancelled, may end the process.
    ///
    /// - Parameter resume: should capture a single object: then it takes no memory.
    nonisolated func tell(_ resume: @escaping @Sendable () -> Void) {
        publishAnswer()
        if runtime.reactor.isOnReactor { runtime.reactor.atEndOfTurn(resume) } else { resume() }
    }

    /// See ``takeAnswer()``.
    nonisolated func publishAnswer() {
        // An exchange, not a store: a store would break the ordering with answers from other threads.
        _ = hasAnswered.exchange(true, ordering: .acquiringAndReleasing)
    }

    /// For the thread sanitizer. The runtime orders these writes before the caller's reads, but where the answer comes
    /// before the caller has suspended, the sanitizer does not see how.
    private nonisolated func takeAnswer() {
        _ = hasAnswered.load(ordering: .acquiring)
    }

    /// The same for a caller on the engine's executor.
    package func finish(_ id: WaitLine.ID, _ relay: Relay?, completion: @escaping (ReleaseResult) -> Void) {
        if let relay {
            if relay.pass(from: id, at: now) { return completion(.released) }
            halt(relay)
        }
        // With a relay line, this caller has passed it on already.
        guard let lease = leases[id], lease.relayLine == nil else { return completion(.notHeld) }
        end(lease, then: completion)
    }

    /// The holder threw its lease away: release it, and say so, for that is a mistake in the program.
    package func abandon(_ id: WaitLine.ID, _ relay: Relay?) {
        if let relay { recall(relay) }
        guard let lease = leases[id], lease.relayLine == nil else { return }
        if lease.state.status(at: now) == .held { report(.leaseAbandoned(names: lease.terms.nameStrings)) }
        end(lease) { _ in }
    }

    /// For a simulated process that has died: whatever refers to each other does so no longer.
    package func vanish() {
        for relay in relays.all where relays.remove(relay) { _ = relay.close() }
        for waiter in line.waiters { waiter.forget() }
        (line, leases) = (WaitLine(), IDTable())
    }

    // MARK: Nodes

    func openNodes() {
        guard nodes.isEmpty, !isClosing else { return }
        nodes = runtime.makeNodes()
        labels = nodes.map(\.label)
        clocks = ClockWatch(settings, nodes: nodes.count, origin: now)
        absences = Array(repeating: nil, count: nodes.count)
        silences = Array(repeating: nil, count: nodes.count)
        abstentions = Array(repeating: nil, count: nodes.count)
        for (index, node) in nodes.enumerated() {
            let label = node.label
            node.onEvent = { [report] event in report(.node(label, event)) }
            // These keep the engine alive until `close` or `closeNow` closes the nodes.
            node.isWanted = { !self.leases.isEmpty || self.line.waiterCount > 0 }
            node.onChange = { change in self.told(change, by: index) }
        }
    }

    /// Runs `action` when the nodes are connected or have had their time for it: at once, but for the very first request.
    func whenReady(_ action: @escaping () -> Void) {
        switch readiness {
        case .known: action()
        case .connecting(var waiting):
            // So that `append` copies nothing.
            readiness = .unknown
            waiting.append(action)
            readiness = .connecting(waiting: waiting)
        case .unknown:
            readiness = .connecting(waiting: [action])
            let majority = nodes.count / 2 + 1
            let answers = makeAnswers()
            for (index, node) in nodes.enumerated() {
                ask(node, .ping, deadline: now + settings.connectTimeout) { response in
                    self.heard(response, from: index)
                    answers.add(response, from: index)
                    let isEnough = answers.count(of: .reply(.pong)) >= majority || answers.isComplete
                    if isEnough { self.becomeReady() }
                }
            }
        }
    }

    /// Made here, so that the compiler knows it to be the engine's.
    func makeAnswers() -> Answers {
        Answers(count: nodes.count)
    }

    private func becomeReady() {
        guard case .connecting(let waiting) = readiness else { return }
        readiness = .known
        for action in waiting { action() }
    }

    /// After somebody has begun to wait, or has stopped.
    func updateDemand() {
        updateLending()
        if isWatchingNodes, line.waiterCount == 0 { stopWatchingNodes() }
    }

    /// While no task waits for an answer, the next caller may run its request on its own thread: it is alone, or passes its
    /// lease on to a local waiter.
    func updateLending() {}

    /// Call ``updateDemand()`` or ``updateLending()`` afterwards.
    func setAttempt(_ attempt: Attempt?, of waiter: Waiter) {
        if waiter.attempt != nil { attempting -= 1 }
        if attempt != nil { attempting += 1 }
        waiter.attempt = attempt
    }
}

/// The engine's source of owner values and jitter, of a type that generic code is compiled for.
struct Dice: RandomNumberGenerator {
    var source: any RandomNumberGenerator

    mutating func next() -> UInt64 { source.next() }
}
