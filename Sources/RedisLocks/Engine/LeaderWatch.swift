import Reactor

/// Reads who leads under a name: once, or until that is somebody else than the caller knows.
final class LeaderWatch {
    typealias Answer = Result<Leader?, LockError>

    enum Question: Equatable {
        case now
        case successor(of: Leader?)
    }

    /// Between two reads: where the nodes announce nothing, and in case an announcement is lost.
    private static let pollInterval: Duration = .milliseconds(500)
    private static let longestSilence: Duration = .seconds(10)

    private let name: LockName
    private let question: Question
    private let context: EngineContext
    private var completion: ((Answer) -> Void)?
    private var timer: TimerID?
    private var isReading = false
    private var hasChanged = false
    private var nodes: NodeGroup { context.nodes }

    init(_ name: LockName, _ question: Question, _ context: EngineContext, completion: @escaping (Answer) -> Void) {
        self.name = name
        self.question = question
        self.context = context
        self.completion = completion
    }

    func end(with error: ([String]) -> LockError) { finish(.failure(error([name.string]))) }

    func told(_ change: NodeChange) {
        switch change {
        case .changed(let keys) where !keys.contains(name.bytes): break
        case .admitted, .channelChanged: break
        case .changed, .emptied, .began, .ended: if isReading { hasChanged = true } else { read() }
        }
    }

    func read() {
        context.reset(&timer)
        (isReading, hasChanged) = (true, false)
        let tracked = question == .now ? [] : nodes.watching([name])
        let deadline = context.now + context.configuration.connectTimeout
        var responses = [NodeResponse?](repeating: nil, count: nodes.quorum.size)
        var isDecided = false
        for node in nodes.quorum.nodes {
            nodes.send(.readQueue(name, isTracked: tracked.contains(node)), to: node, deadline: deadline) { [self] in
                responses[node] = $0
                guard !isDecided, completion != nil, let verdict = verdict(on: responses) else { return }
                (isDecided, isReading) = (true, false)
                follow(verdict, isTracked: nodes.quorum.isReached(by: tracked.count))
            }
        }
    }

    /// The candidate that a majority names; `nil` while more answers are needed.
    private func verdict(on responses: [NodeResponse?]) -> Result<LockStatus.Holder?, LockError>? {
        let quorum = nodes.quorum
        let named = responses.compactMap { $0?.queue }.map { $0.holders.first { $0.metadata != nil } }
        for holder in named where quorum.isReached(by: named.count { $0?.fencingToken == holder?.fencingToken }) {
            return .success(holder)
        }
        guard !responses.contains(nil) else { return nil }
        let error = LockError.tooFewAnswers(
            responses.compactMap(\.self), of: nodes.labels, to: "tell the leader of", name.string)
        return error.map { .failure($0) } ?? .success(nil)
    }

    private func follow(_ verdict: Result<LockStatus.Holder?, LockError>, isTracked: Bool) {
        var delay = Self.pollInterval
        switch verdict {
        case .failure(let error):
            if question == .now || !error.code.isRetryable { return finish(.failure(error)) }
        case .success(let holder):
            let leader = holder.map { Leader(metadata: $0.metadata ?? "", fencingToken: $0.fencingToken) }
            guard question == .successor(of: leader) else { return finish(.success(leader)) }
            if hasChanged { return read() }
            if isTracked { delay = Self.longestSilence }
            if let holder { delay = min(delay, holder.remaining + BackOff.shortest) }
        }
        context.reset(&timer, to: context.now + delay, read)
    }

    private func finish(_ answer: Answer) {
        context.reset(&timer)
        completion.take()?(answer)
    }
}

/// The watches of one client.
final class LeaderWatches {
    private let context: EngineContext
    private var watches: [(id: LockRequest.ID, watch: LeaderWatch)] = []

    init(_ context: EngineContext) { self.context = context }

    var isEmpty: Bool { watches.isEmpty }

    func add(
        _ id: LockRequest.ID, _ name: LockName, _ question: LeaderWatch.Question,
        completion: @escaping (LeaderWatch.Answer) -> Void
    ) {
        let watch = LeaderWatch(name, question, context) { [self] answer in
            watches.removeAll { $0.id == id }
            if watches.isEmpty { context.nodes.setWatched(false, by: .observers) }
            completion(answer)
        }
        if question != .now { context.nodes.setWatched(true, by: .observers) }
        watches.append((id, watch))
        watch.read()
    }

    func told(_ change: NodeChange) { for (_, watch) in watches { watch.told(change) } }
    func cancel(_ id: LockRequest.ID) { watches.first { $0.id == id }?.watch.end(with: LockError.cancelledWait) }
    func close() { for (_, watch) in watches { watch.end(with: LockError.closedClient) } }
}
