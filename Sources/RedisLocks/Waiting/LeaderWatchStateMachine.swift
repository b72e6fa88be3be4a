import Reactor

/// One query for the leader under a name. It is answered at once, or when the leader differs from the one that the
/// caller knows.
struct LeaderWatchStateMachine {
    typealias Answer = Result<Leader?, LockError>

    enum Question: Equatable {
        case now
        case successor(of: Leader?)
    }

    enum State: Equatable {
        case reading
        /// A change was announced during the read, so the result may be old.
        case readingOutdated
        /// The watch waits for a notification or for its timer.
        case waiting
        case finished
    }

    enum Action {
        case none
        /// Call ``beginRead(tracked:)``, and ask all nodes.
        case read
        case wait(Duration)
        case finish(Answer)
    }

    /// The time between two reads is `pollInterval` if the nodes announce no changes. Otherwise it is `longestSilence`,
    /// in case a notification is lost.
    private static let pollInterval: Duration = .milliseconds(500)
    private static let longestSilence: Duration = .seconds(10)

    let name: LockName
    let question: Question
    private(set) var state: State = .waiting

    private let labels: [String]
    private let quorum: Quorum
    /// The number of the last read, its answers, and whether a majority will announce the next change.
    private var read: Int = 0
    private var responses: [NodeResponse?] = []
    private var isTracked: Bool = false

    /// `labels` are the nodes' addresses.
    init(_ name: LockName, _ question: Question, labels: [String]) {
        self.name = name
        self.question = question
        self.labels = labels
        quorum = Quorum(of: labels.count)
    }

    /// `tracked` are the nodes that will announce the next change. Returns the number to pass back with the answers.
    mutating func beginRead(tracked: NodeSet) -> Int {
        precondition(state == .waiting, "A watch that is \(state) begins to read.")
        state = .reading
        read += 1
        responses = Array(repeating: nil, count: quorum.size)
        isTracked = quorum.isReached(by: tracked.count)
        return read
    }

    mutating func told(_ change: NodeChange) -> Action {
        switch change {
        case .changed(let keys) where !keys.contains(name.bytes): return .none
        case .admitted, .channelChanged: return .none
        case .changed, .emptied, .began, .ended:
            if state == .reading { state = .readingOutdated }
            return state == .waiting ? .read : .none
        }
    }

    mutating func answered(read: Int, by node: Int, with response: NodeResponse) -> Action {
        guard read == self.read, state == .reading || state == .readingOutdated else { return .none }
        responses[node] = response
        switch verdict {
        case nil: return .none
        case .failure(let error) where question == .now || !error.isTransient: return finish(.failure(error))
        case .failure:
            state = .waiting
            return .wait(Self.pollInterval)
        case .success(let holder): return follow(holder)
        }
    }

    mutating func finish(_ answer: Answer) -> Action {
        guard state != .finished else { return .none }
        state = .finished
        return .finish(answer)
    }

    /// The candidate that a majority names; `nil` while more answers are needed.
    private var verdict: Result<LockStatus.Holder?, LockError>? {
        let named = responses.compactMap { $0?.queue }.map { $0.holders.first { $0.metadata != nil } }
        for holder in named where quorum.isReached(by: named.count { $0?.fencingToken == holder?.fencingToken }) {
            return .success(holder)
        }
        guard !responses.contains(nil) else { return nil }
        let error = LockError.tooFewAnswers(
            responses.compactMap(\.self), of: labels, to: "determine the leader of", name.string, under: name.prefix)
        return error.map { .failure($0) } ?? .success(nil)
    }

    private mutating func follow(_ holder: LockStatus.Holder?) -> Action {
        let leader = holder.map { Leader(metadata: $0.metadata ?? "", fencingToken: $0.fencingToken) }
        guard question == .successor(of: leader) else { return finish(.success(leader)) }
        let isOutdated = state == .readingOutdated
        state = .waiting
        guard !isOutdated else { return .read }
        let delay = isTracked ? Self.longestSilence : Self.pollInterval
        // Nobody announces that a ticket has expired.
        return .wait(min(delay, holder.map { $0.remaining + BackOff.nodes.shortest } ?? delay))
    }
}
