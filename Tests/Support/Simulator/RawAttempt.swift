import Reactor
import RedisLocks

/// Acquires a block of tokens with the production state machine, but without its driver, which asks for one token at a
/// time.
///
/// Guard: a simulation and all of its parts are used on one reactor, in one job.
final class RawAttempt: @unchecked Sendable {
    private let task: SimulatedTask
    private let terms: LockTerms
    let owner: OwnerID
    private let block: Int64
    private var machine: AcquireRound
    private var isOver = false
    /// The block's second and last tokens.
    private(set) var others: [Int64] = []
    private var links: [SimulatedLink] { task.client.links }

    init(_ task: SimulatedTask, _ terms: LockTerms) {
        self.task = task
        self.terms = terms
        owner = OwnerID(using: &task.client.random)
        block = 1 + Int64(task.client.random.below(32))
        machine = AcquireRound(Quorum(of: task.client.links.count), times: terms.times, start: task.client.now)
    }

    func start() { ask() }

    private func ask() {
        let deadline = task.client.now + terms.times.nodeTimeout
        let round = machine.number
        let top = links.count > 1 ? task.client.proposals.next(block, for: terms.names, at: roughTime) : 0
        for (index, link) in links.enumerated() {
            var request = AcquireRequest(terms, owner: owner, isDurable: link.isDurable)
            request.block = block
            request.top = top
            link.send(.acquire(request), deadline: deadline) { [self] response in
                if case .reply(.passed(let top)) = response { task.client.proposals.passed(top, terms.names) }
                guard machine.number == round else { return }
                perform(machine.answered(by: index, with: response, at: task.client.now))
            }
        }
    }

    /// Rounded to a millisecond, so that clients often propose the same token.
    private var roughTime: Int64? {
        let times = links.compactMap(\.newestReading).map { reading in
            reading.server + (task.client.now - reading.received).milliseconds * 1000
        }
        return times.max().map { $0 / 1000 * 1000 }
    }

    private func perform(_ action: AcquireRound.Action) {
        guard !isOver else { return }
        switch action {
        case .wait, .tellLease, .release: break
        case .askAgain, .askLater, .askWhenReady:
            machine.restart(at: task.client.now)
            ask()
        case .granted(let top, let deadline):
            isOver = true
            task.rawGranted(first: top - block + 1, deadline: SimulationTime.nanoseconds(deadline))
            others = block > 1 ? Set([top - block + 2, top]).sorted() : []
        case .refused:
            isOver = true
            release()
            task.rawRefused()
        }
    }

    func release() {
        for link in links {
            link.send(.release(names: terms.names, owner: owner), deadline: task.client.now + terms.times.ttl) { _ in }
        }
    }
}
