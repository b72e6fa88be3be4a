import Reactor

/// Gets the slot map from one of several servers, as ``SlotMapChoice`` decides. Belongs to the Reactor.
///
/// A silent server does not hold up the query: after `patience`, two more servers are asked for each silent one.
final class SlotMapQuery<Server> {
    typealias Fetch = (Server, @escaping (Result<SlotMap, RedisError>) -> Void) -> Void

    private var unasked: ArraySlice<Server>
    private let patience: Duration
    private let timers: any TimerScheduler
    private let fetch: Fetch
    private var completion: ((Result<SlotMap, RedisError>) -> Void)?
    private var unanswered: Int = 0
    private var timer: TimerID?
    private var choice: SlotMapChoice

    /// - Parameter servers: in the order in which they are asked; at least one.
    init(
        _ servers: [Server], known: SlotMap?, patience: Duration, timers: any TimerScheduler,
        fetch: @escaping Fetch, completion: @escaping (Result<SlotMap, RedisError>) -> Void
    ) {
        unasked = servers[...]
        choice = SlotMapChoice(known: known)
        self.patience = patience
        self.timers = timers
        self.fetch = fetch
        self.completion = completion
        askNext(1)
    }

    /// The completion is not called afterwards.
    func cancel() {
        completion = nil
        if let timer = timer.take() { timers.cancel(timer) }
    }

    private func askNext(_ count: Int) {
        let servers = unasked.prefix(count)
        unasked = unasked.dropFirst(count)
        unanswered += servers.count
        for server in servers { fetch(server) { self.answered($0) } }
        guard timer == nil, !unasked.isEmpty else { return }
        timer = timers.schedule(at: timers.now + patience) {
            self.timer = nil
            self.askNext(self.unanswered * 2)
        }
    }

    private func answered(_ result: Result<SlotMap, RedisError>) {
        guard completion != nil else { return }
        unanswered -= 1
        choice.record(result)
        let isComplete = unasked.isEmpty && unanswered == 0
        guard choice.isFinal || isComplete, let best = choice.best else { return askNext(1) }
        finish(best)
    }

    private func finish(_ result: Result<SlotMap, RedisError>) {
        let completion = completion
        cancel()
        completion?(result)
    }
}
