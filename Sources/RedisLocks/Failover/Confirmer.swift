import Reactor

/// Holds back the answers to writes until replicas have confirmed them, by one `WAIT` for each batch.
///
/// A connection answers in order. So a `WAIT` covers exactly those writes whose answers came before its own, on the same connection.
final class Confirmer {
    private final class Write {
        let response: NodeResponse
        let connection: UInt64
        var completion: ((NodeResponse) -> Void)?
        var timer: TimerID?

        init(_ response: NodeResponse, connection: UInt64, completion: @escaping (NodeResponse) -> Void) {
            self.response = response
            self.connection = connection
            self.completion = completion
        }
    }

    /// Told when a `WAIT` has found too few.
    var onShortage: () -> Void = {}

    private let master: any ReplicatedMaster
    private let needed: Int
    private let timers: any TimerScheduler
    private let turns: any TurnScheduler
    private let longestWait: Duration
    private var unanswered = 0
    private var unconfirmed: [Write] = []
    /// The most time that a write has had since the last `WAIT` was sent.
    private var patience = Duration.zero
    /// Whether a `WAIT` is planned or under way.
    private var isWaiting = false

    init(
        _ master: any ReplicatedMaster, needed: Int, longestWait: Duration, timers: any TimerScheduler,
        turns: any TurnScheduler
    ) {
        self.master = master
        self.needed = needed
        self.longestWait = longestWait
        self.timers = timers
        self.turns = turns
    }

    /// `write` sends one request, which ends by `deadline`. So does its confirmation.
    func confirm(
        by deadline: Instant, _ write: (@escaping (NodeResponse) -> Void) -> Void,
        completion: @escaping (NodeResponse) -> Void
    ) {
        guard needed > 0 else { return write(completion) }
        unanswered += 1
        patience = max(patience, deadline - timers.now)
        write { [self] response in
            unanswered -= 1
            guard response.hasWritten else { return completion(response) }
            let write = Write(response, connection: master.connectionNumber, completion: completion)
            write.timer = timers.schedule(at: deadline) { self.finish(write, with: self.shortage(0)) }
            unconfirmed.append(write)
            planWait()
        }
        planWait()
    }

    private func planWait() {
        guard !isWaiting else { return }
        isWaiting = true
        turns.afterTurn { self.wait() }
    }

    private func wait() {
        isWaiting = unanswered > 0 || !unconfirmed.isEmpty
        guard isWaiting else { return }
        // Zero would mean for ever.
        let timeout = min(max(patience * 2 / 3, .milliseconds(10)), longestWait)
        if unanswered == 0 { patience = .zero }
        master.waitForReplicas(needed, timeout: timeout) { [self] result in
            let batch = unconfirmed
            unconfirmed = []
            if unanswered == 0 { patience = .zero }
            for write in batch { finish(write, with: verdict(on: write, result)) }
            if case .success(let count) = result, count < needed { onShortage() }
            // After a failure the next one may fail at once, too: then only a write that was answered asks for it.
            guard case .success = result else { return isWaiting = false }
            wait()
        }
    }

    private func verdict(on write: Write, _ result: Result<Int, NodeFailure>) -> NodeResponse {
        switch result {
        case .success where write.connection != master.connectionNumber:
            .failure(NodeFailure(.ambiguous, .unreachable("the connection was lost before replicas confirmed")))
        case .success(let count): count >= needed ? write.response : shortage(count)
        case .failure(let failure): .failure(NodeFailure(.ambiguous, failure.outcome))
        }
    }

    private func shortage(_ count: Int) -> NodeResponse {
        var failure = NodeFailure(.ambiguous, .unreplicated(confirmed: count, needed: needed))
        // A repetition would meet the search for a successor, and report a lost connection instead of this.
        failure.mayRepeat = false
        return .failure(failure)
    }

    private func finish(_ write: Write, with response: NodeResponse) {
        if let timer = write.timer.take() { timers.cancel(timer) }
        write.completion.take()?(response)
    }
}

extension NodeResponse {
    fileprivate var hasWritten: Bool {
        switch self {
        case .failure, .reply(.held), .reply(.quarantined), .reply(.notOurs), .reply(.otherTerm): false
        // A place in a queue promises nothing: its owner restores one that a failover has lost.
        case .reply(.heldByTickets), .reply(.queued), .reply(.queueIsFull): false
        case .reply: true
        }
    }
}
