import HeapModule
import Reactor

/// Tracks the callers that wait in this process, and sends them their positions and decisions.
///
/// The callers do not poll the store. A partition's owner announces its progress, and the requests whose turn has come
/// are then looked up together.
package final class TicketBoard: Sendable {
    typealias Observer = AsyncStream<TicketNews>.Continuation

    private enum Phase {
        case new, open, closed
    }

    private struct State {
        var lines: [LineState]
        var lastObserver: UInt64 = 0
        var phase = Phase.new
        /// One stream for each partition, which signals that there are requests to look up.
        var signallers: [AsyncStream<Void>.Continuation] = []
    }

    private typealias Leaver = (name: RequestName, partition: Int, id: UInt64)

    /// Access the state only through ``withState(_:)``, which first removes the `leavers`.
    private let state: OutlinedMutex<State>
    /// The callers that have stopped waiting, which `onTermination` adds. That handler may run while a thread that
    /// holds the state's lock wakes the same task, so it must never wait for that lock.
    private let leavers = OutlinedMutex<[Leaver]>([])

    init(partitions: Int) {
        state = OutlinedMutex(State(lines: Array(repeating: LineState(), count: partitions)))
    }

    private func withState<Result>(_ body: (inout State) -> sending Result) -> sending Result {
        state.withLock { state in
            let gone = leavers.withLock { leavers in
                defer { leavers = [] }
                return leavers
            }
            for leaver in gone { state.lines[leaver.partition].remove(leaver.id, from: leaver.name) }
            return body(&state)
        }
    }

    // MARK: Waiting

    /// Whether ``WaitingLine/run()`` is serving waiting callers.
    package var isOpen: Bool { withState { $0.phase == .open } }

    /// Whether ``WaitingLine/run()`` has run and ended.
    var isClosed: Bool { withState { $0.phase == .closed } }

    /// - Returns: for each partition, a stream that signals requests to look up, or `nil` if the board is already open.
    func open() -> [AsyncStream<Void>]? {
        withState { state in
            guard state.phase != .open else { return nil }
            let pairs = state.lines.map { _ in
                AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
            }
            state.phase = .open
            state.signallers = pairs.map(\.continuation)
            return pairs.map(\.stream)
        }
    }

    /// Ends all streams: this process learns of no more decisions.
    func close() {
        let observers = withState { state in
            state.phase = .closed
            let observers = state.lines.flatMap { $0.slots.values.flatMap { $0.waiters.values.map(\.observer) } }
            for index in state.lines.indices {
                state.lines[index].slots = [:]
                state.lines[index].late = []
                state.lines[index].turns = Heap()
            }
            return observers
        }
        for observer in observers { observer.finish() }
    }

    /// Returns a stream of a request's updates. It ends with the decision, or without one when the board is closed.
    ///
    /// - Parameters:
    ///   - wanted: the claim's id and lines, if they are known.
    ///   - isNew: whether the store has just accepted the request, so that it is unlikely to be decided yet.
    ///   - limit: the time at which the stream ends with ``TicketNews/tooLate``.
    func observe(
        _ name: RequestName, partition: Int, number: Int64, wanted: Wanted?, isNew: Bool,
        until limit: ContinuousClock.Instant? = nil
    ) -> AsyncStream<TicketNews> {
        let (stream, observer) = AsyncStream.makeStream(of: TicketNews.self, bufferingPolicy: .bufferingNewest(1))
        let (id, isLate) = withState { state -> (UInt64?, Bool) in
            guard state.phase == .open else { return (nil, false) }
            state.lastObserver += 1
            state.lines[partition].add(
                Waiter(observer: observer, limit: limit), state.lastObserver, to: name, number: number, wanted)
            observer.yield(.standing(state.lines[partition].standing(of: number)))
            // The request may have been decided and announced before this caller began to wait.
            let isLate = !isNew || number <= state.lines[partition].served
            if isLate { state.lines[partition].late.insert(name) }
            return (state.lastObserver, isLate)
        }
        guard let id else {
            observer.finish()
            return stream
        }
        observer.onTermination = { [weak self] _ in
            self?.leavers.withLock { $0.append((name, partition, id)) }
        }
        if isLate { signal(partition) }
        return stream
    }

    /// Returns the number of callers that are waiting for a request.
    package func observers(of name: RequestName) -> Int {
        withState { $0.lines.reduce(0) { $0 + ($1.slots[name]?.waiters.count ?? 0) } }
    }

    /// Returns the number of turns in a partition's heap, including those of requests that have left.
    func turns(in partition: Int) -> Int { withState { $0.lines[partition].turns.count } }

    /// Returns the requests for which a caller in this process is waiting.
    package func present(in partition: Int) -> [RequestName] {
        withState { Array($0.lines[partition].slots.keys) }
    }

    // MARK: Progress

    func standing(of number: Int64, in partition: Int) -> QueueStanding {
        withState { state in
            state.lines[partition].askedAt = .now
            return state.lines[partition].standing(of: number)
        }
    }

    func serviceTime(in partition: Int) -> Duration? {
        withState { $0.lines[partition].rate.serviceTime }
    }

    /// A partition counts as under load if a batch or its backlog has at least this many requests.
    private static let load = 8
    /// How many requests may wait, however long the estimated wait is. With this many, either the next batch or its
    /// backlog reaches `load`. With fewer, the rate under load might never be measured.
    static let fewestWaiting = 2 * load

    func note(_ progress: QueueProgress, of partition: Int) {
        withState { state in
            state.lines[partition].served = max(state.lines[partition].served, progress.served)
            // The owner's process receives each announcement twice: directly, and from the queue.
            if (progress.served, progress.decided) != state.lines[partition].noted {
                state.lines[partition].noted = (progress.served, progress.decided)
                // The subtraction cannot overflow, because neither number is negative, whatever was announced.
                let behind = state.lines[partition].greatest - state.lines[partition].served
                state.lines[partition].rate.note(
                    decided: progress.decided, took: progress.took,
                    isLoaded: progress.decided >= Self.load || behind >= Self.load)
            }
            state.lines[partition].heardAt = .now
        }
        signal(partition)
    }

    /// Records the progress that was read from the store, in case announcements were lost.
    func note(served: [Int64]) {
        withState { state in
            for (index, number) in served.enumerated() where state.lines.indices.contains(index) {
                state.lines[index].served = max(state.lines[index].served, number)
            }
        }
    }

    /// Whether requests whose number has come were still undecided when they were last looked up.
    func hasOverdueRequests(in partition: Int) -> Bool {
        withState { !$0.lines[partition].late.isEmpty }
    }

    func signal(_ partition: Int) {
        let signaller = withState {
            $0.signallers.indices.contains(partition) ? $0.signallers[partition] : nil
        }
        signaller?.yield()
    }

    /// Returns the partitions that have waiting or polling callers, and have had no announcement for `silence`.
    func silentLines(for silence: Duration) -> [Int] {
        let limit = ContinuousClock.now - silence
        return withState { state in
            state.lines.indices.filter { index in
                let line = state.lines[index]
                let isAsked = line.askedAt.map { .now - $0 < .seconds(30) } ?? false
                return (!line.slots.isEmpty || isAsked) && (line.heardAt.map { $0 < limit } ?? true)
            }
        }
    }

    // MARK: Deciding

    /// Returns the requests to look up in the store, because their turn has come.
    func due(in partition: Int) -> [RequestName] {
        withState { $0.lines[partition].due() }
    }

    /// Records that a request is still waiting, so that it is looked up again when this number has been served.
    func stillWaits(_ name: RequestName, in partition: Int, number: Int64) {
        withState { $0.lines[partition].stillWaits(name, number: number) }
    }

    // Everything is yielded under the lock, so that news arrives in order. A stream keeps only its newest item: a
    // standing that came after the decision would replace it.

    /// Sends a request's waiters their last update, and finishes their streams.
    ///
    /// - Parameter number: the request's number, or `nil` if the store has forgotten the request. Callers with a
    ///   greater number have rejoined the queue, and are waiting for another decision.
    func settle(_ name: RequestName, in partition: Int, number: Int64?, _ news: TicketNews) {
        let observers = withState { state -> [Observer] in
            if let number, let slot = state.lines[partition].slots[name], slot.number > number { return [] }
            return state.lines[partition].takeOut(name, telling: news)
        }
        for observer in observers { observer.finish() }
    }

    /// Delivers this process's own verdicts to their waiters, except those that need a look-up in the store.
    ///
    /// - Parameter served: the greatest number that has had its turn. Requests with a greater one have entered again.
    func settle(_ verdicts: [BatchOutcome.Verdict], in partition: Int, served: Int64) {
        let observers = withState { state in
            verdicts.flatMap { verdict -> [Observer] in
                guard let slot = state.lines[partition].slots[verdict.request], slot.number <= served,
                    let decision = slot.state(after: verdict)
                else { return [] }
                return state.lines[partition].takeOut(verdict.request, telling: .decided(decision))
            }
        }
        for observer in observers { observer.finish() }
    }

    /// Finishes the streams of the callers whose time limit has passed.
    func dismissLate(at now: ContinuousClock.Instant) {
        let observers = withState { state in state.lines.indices.flatMap { state.lines[$0].dismissLate(at: now) } }
        for observer in observers { observer.finish() }
    }

    /// Sends a partition's waiters their standings if the partition has advanced, at most once per `interval`.
    func tellStandings(in partition: Int, interval: Duration) {
        withState { state in
            let line = state.lines[partition]
            let now = ContinuousClock.now
            guard line.told != line.served, line.toldAt.map({ now - $0 >= interval }) ?? true else { return }
            state.lines[partition].told = line.served
            state.lines[partition].toldAt = now
            for slot in line.slots.values {
                let standing = TicketNews.standing(line.standing(of: slot.number))
                for waiter in slot.waiters.values { waiter.observer.yield(standing) }
            }
        }
    }
}
