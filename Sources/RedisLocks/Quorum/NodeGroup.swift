import Hiredis
import Reactor

/// A client's nodes. Every request passes through here, so each node's health and clock are tracked in one place.
final class NodeGroup {
    enum State {
        case unconnected
        case connecting
        /// A majority has answered, or the first connection attempt to every node has ended.
        case ready
        case closed
    }

    /// Nodes whose answers come too late for a lock, and without which there is no majority.
    struct Distance: Equatable {
        var nodes: [Int]
        /// The shortest round trip among these nodes.
        var roundTrip: Duration
        /// Whether these nodes have been too slow in every measurement so far.
        var isLasting: Bool
    }

    /// The parts of the engine that may need change notifications from the nodes.
    enum Watcher { case waiters, tickets, observers }

    /// A smaller jump of a clock is not logged.
    private static let stepWorthTelling: Duration = .milliseconds(100)

    let nodes: [any LockNode]
    let quorum: Quorum
    let labels: [String]
    let initAdvice: InitAdvice
    private(set) var state = State.unconnected
    private(set) var health: NodeHealth
    private(set) var clocks: ClockMonitor
    var onReady: () -> Void = {}
    /// Both are called only for a single server under the restart guard.
    var onDisconnect: () -> Void = {}
    var onPossibleLoss: () -> Void = {}
    /// Identifies that server's present process; `nil` for other nodes.
    private(set) var process: Int?
    /// That server's latest pause, which may be over.
    private(set) var lastPause: RestartPause?

    private let timers: any TimerScheduler
    private let connectTimeout: Duration
    private let report: @Sendable (EngineEvent) -> Void
    private let pauses: PauseMonitor
    private var watchers: Set<Watcher> = []

    init(
        _ runtime: LockRuntime, _ configuration: RedisLocks.Configuration,
        report: @escaping @Sendable (EngineEvent) -> Void
    ) {
        nodes = runtime.makeNodes()
        quorum = Quorum(of: nodes.count)
        labels = nodes.map(\.label)
        initAdvice = runtime.initAdvice
        timers = runtime.timers
        connectTimeout = configuration.connectTimeout
        self.report = report
        health = NodeHealth(quorum)
        clocks = ClockMonitor(
            quorum, maximumSkew: configuration.maximumClockSkew, driftFactor: configuration.driftFactor,
            memory: configuration.maximumTTL * (1 + configuration.driftFactor), origin: timers.now)
        let tell: (Int, Duration) -> Void = { [labels] in report(.pauseLeft(node: labels[$0], $1)) }
        pauses = PauseMonitor(timers: timers, report: runtime.measuresLatency ? tell : nil)
        for (index, node) in nodes.enumerated() {
            node.onEvent = { [weak self, label = node.label] event in
                self?.observe(event, of: index)
                if event.isForObserver { report(.node(label, event)) }
            }
        }
    }

    /// Whether a lock that the server lacks may still have a holder, who has yet to reclaim it.
    var awaitsReclaims: Bool { process != nil && pauses.isPausing(0) }

    private func observe(_ event: NodeEvent, of node: Int) {
        switch event {
        case .reachedProcess(let process):
            self.process = process
            onPossibleLoss()
        case .pauseRead(let pause):
            lastPause = pause ?? lastPause
            pauses.note(pause?.remaining ?? .zero, at: node)
        case .disconnected, .refused: if process != nil { onDisconnect() }
        default: break
        }
    }

    /// `isWanted` says whether a lost connection is replaced at once. `onChange` receives the nodes' notifications.
    func observe(isWanted: @escaping () -> Bool, onChange: @escaping (NodeChange, Int) -> Void) {
        for (index, node) in nodes.enumerated() {
            node.isWanted = isWanted
            node.onChange = { onChange($0, index) }
        }
    }

    // MARK: Requests

    /// `completion` is called exactly once. It is called synchronously only if the client was shut down.
    func send(_ request: NodeRequest, to node: Int, deadline: Instant, completion: @escaping (NodeResponse) -> Void) {
        guard state != .closed else {
            return completion(.failure(NodeFailure(.notApplied, .unreachable("the client was shut down"))))
        }
        let tellsOfVoting =
            switch request {
            case .acquire, .extend, .ping: true
            default: false
            }
        let mayMeetQuarantine: Bool =
            if case .acquire(let acquire) = request { acquire.restartRule != .off } else { false }
        nodes[node].send(adapted(request, to: nodes[node]), deadline: deadline) { response, reading in
            if tellsOfVoting { self.health.answered(by: node, with: response, at: self.timers.now) }
            if let reading { self.observe(reading, of: node) }
            if mayMeetQuarantine { self.observeQuarantine(in: response, of: node) }
            completion(response)
        }
    }

    private func adapted(_ request: NodeRequest, to node: any LockNode) -> NodeRequest {
        switch request {
        case .acquire(var request) where request.isTracked || request.isDurable != node.isDurable:
            request.isDurable = node.isDurable
            request.isTracked = request.isTracked && request.names.allSatisfy(node.isWatching)
            return .acquire(request)
        case .propose(var request, let names):
            request.isDurable = node.isDurable
            return .propose(request, for: names)
        default: return request
        }
    }

    private func observeQuarantine(in response: NodeResponse, of node: Int) {
        switch response.acquireOutcome {
        case .quarantined(let remaining): pauses.note(remaining, at: node)
        case .won, .heldByOther: pauses.note(.zero, at: node)
        default: break
        }
    }

    private func observe(_ reading: ClockReading, of node: Int) {
        let step = clocks.observe(reading, of: node, at: timers.now)
        if step > Self.stepWorthTelling { report(.clockStepped(node: labels[node], by: step)) }
    }

    /// Collects one answer from each node in `asked`, in that order. `ask` must call its callback exactly once.
    func gather(
        from asked: [Int], _ ask: (Int, @escaping (NodeResponse) -> Void) -> Void,
        completion: @escaping ([NodeResponse]) -> Void
    ) {
        guard !asked.isEmpty else { return completion([]) }
        var answers = [NodeResponse?](repeating: nil, count: asked.count)
        var open = asked.count
        for (place, node) in asked.enumerated() {
            ask(node) { response in
                answers[place] = response
                open -= 1
                if open == 0 { completion(answers.compactMap(\.self)) }
            }
        }
    }

    /// Turns an answer to an acquire into a vote. A grant counts as a failure if the node's clock is off.
    func vote(in response: NodeResponse, of node: Int, times: LockTimes) -> NodeResponse {
        if response.isDeferral { return response }
        var vote = response
        if response.acquireOutcome == .won,
            let skew = clocks.skew(of: node) ?? clocks.step(of: node, beyond: times.drift, at: timers.now)
        {
            vote = .failure(NodeFailure(.ambiguous, .clockSkewed(by: skew)))
        }
        health.voted(node, vote.acquireOutcome)
        return vote
    }

    /// One report for each node, with its address. A node without an outcome was not needed.
    func reports(_ outcomes: [NodeOutcome?]) -> [NodeReport] {
        zip(labels, outcomes).map { NodeReport($1 ?? .notNeeded, at: $0) }
    }

    /// The reports with their latencies, for metrics. A node that has not answered yet is reported with its last
    /// problem. Otherwise a missing minority, which no grant waits for, would go unnoticed.
    func timings(_ outcomes: [NodeOutcome?], latencies: [Int: Duration]) -> [NodeTiming] {
        let reports = reports(quorum.nodes.map { outcomes[$0] ?? health.trouble(at: $0) })
        return quorum.nodes.map { NodeTiming(report: reports[$0], latency: latencies[$0]) }
    }

    /// The failover guard's status for the masters of these names. A master that grants nothing takes precedence.
    func guardStatus(of names: [LockName]) -> GuardStatus? {
        let all = names.compactMap { nodes[0].guardStatus(of: $0) }
        return all.first { $0.warning != nil } ?? all.first ?? nodes[0].guardStatus(of: nil)
    }

    // MARK: Connections

    /// Connects to the nodes, and then calls ``onReady``. The first request may take as long as a connection attempt.
    func connect() {
        guard state == .unconnected else { return }
        state = .connecting
        var answers = 0
        var pongs = 0
        for node in quorum.nodes {
            send(.ping, to: node, deadline: timers.now + connectTimeout) { response in
                answers += 1
                if response == .reply(.pong) { pongs += 1 }
                if self.quorum.isReached(by: pongs) || answers == self.quorum.size { self.becomeReady() }
            }
        }
    }

    func becomeReady() {
        guard state == .unconnected || state == .connecting else { return }
        state = .ready
        onReady()
    }

    /// Pings a node, and retries once, because the connection may have broken or gone silent without being noticed.
    func reach(_ node: Int, completion: @escaping (NodeResponse) -> Void) {
        send(.ping, to: node, deadline: timers.now + connectTimeout) { response in
            guard response.failure?.effect == .ambiguous else { return completion(response) }
            // The retry gets its own deadline, because detecting a silent connection uses up the whole first timeout.
            self.send(.ping, to: node, deadline: self.timers.now + self.connectTimeout, completion: completion)
        }
    }

    /// Only a lone node has anything to write back.
    func writeBack(within limit: Duration, completion: @escaping () -> Void) {
        nodes[0].writeBack(deadline: timers.now + limit, completion: completion)
    }

    /// Lets requests that were sent finish until `deadline`.
    func close(deadline: Instant, completion: @escaping () -> Void) {
        state = .closed
        pauses.close()
        var open = nodes.count
        for node in nodes {
            node.onChange = nil
            node.close(deadline: deadline) {
                open -= 1
                if open == 0 { completion() }
            }
        }
    }

    // MARK: Round trips

    /// How long a request to that node may take.
    func timeout(at node: Int, _ times: LockTimes) -> Duration {
        times.timeout(roundTrip: nodes[node].roundTrip?.recent)
    }

    func longestTimeout(_ times: LockTimes) -> Duration {
        quorum.nodes.reduce(.zero) { max($0, timeout(at: $1, times)) }
    }

    /// How long a majority has lately taken to answer; zero if that is not known.
    var roundTrip: Duration {
        nodes.compactMap { $0.roundTrip?.recent }.sorted().prefix(quorum.majority).last ?? .zero
    }

    /// `nil` if a majority may answer in time.
    func distance(_ times: LockTimes) -> Distance? {
        let far = quorum.nodes.filter { nodes[$0].roundTrip.map { times.isTooLong(roundTrip: $0.recent) } ?? false }
        guard !far.isEmpty, let roundTrip = far.compactMap({ nodes[$0].roundTrip?.recent }).min() else { return nil }
        let away = zip(nodes, health.absences).count { $0.roundTrip == nil && $1 != nil }
        guard quorum.isPrevented(by: far.count + away) else { return nil }
        let lasting = nodes.count { $0.roundTrip?.hasAlwaysExceeded(times.longestNodeTimeout) == true }
        return Distance(
            nodes: far, roundTrip: roundTrip, isLasting: lasting > 0 && quorum.isPrevented(by: lasting + away))
    }

    // MARK: Notifications

    /// Turns change notifications on or off for one watcher. They stay on while any watcher needs them.
    func setWatched(_ isWatched: Bool, by watcher: Watcher = .waiters) {
        let wasWatched = !watchers.isEmpty
        if isWatched { watchers.insert(watcher) } else if wasWatched { watchers.remove(watcher) }
        guard watchers.isEmpty == wasWatched else { return }
        for node in nodes { node.setWatched(isWatched) }
    }

    /// The nodes that would announce changes of these names after a request that is sent now.
    func watching(_ names: [LockName]) -> NodeSet {
        NodeSet(quorum.nodes.filter { names.allSatisfy(nodes[$0].isWatching) })
    }

    /// Makes the nodes detect a silent connection within `wait`, because a waiter relies on their notifications.
    func checkSilence(within wait: Duration, until end: Instant) {
        for node in nodes { node.checkSilence(within: wait, until: end) }
    }

    /// Writes the node's pending requests now, instead of at the end of the reactor's iteration.
    func hurry(_ node: Int) { nodes[node].hurry() }
}

extension NodeEvent {
    fileprivate var isForObserver: Bool {
        switch self {
        case .reachedProcess, .pauseRead: false
        default: true
        }
    }
}
