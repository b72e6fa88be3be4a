import Reactor

/// Opens one connection, to the first of several addresses that accepts it. It is used only on the reactor.
///
/// Each address has a session of its own, because libpq's non-blocking calls wait for a silent address for ever.
final class ConnectRace {
    struct Winner {
        let session: Session
        /// Whether the addresses before it have cost so much time that the next connection should skip them.
        let wasDelayed: Bool
    }

    /// The next address starts after this much silence.
    private static let patience: Duration = .seconds(2)

    private let servers: [ServerAddress]
    private let timeout: Duration
    private let login: Login
    private let reactor: Reactor
    private let makeSession: (ServerAddress) -> Session
    private let startTime: Instant
    private var machine: ConnectRaceMachine
    private var attempts: [Int: Login.Attempt] = [:]
    private var timer: TimerID?
    private var completion: ((Result<Winner, DatabaseError>) -> Void)?

    /// - Parameters:
    ///   - timeout: for each address.
    ///   - startTime: when the first address's time began, which includes the lookup.
    init(
        _ servers: [ServerAddress], timeout: Duration, since startTime: Instant, login: Login, reactor: Reactor,
        makeSession: @escaping (ServerAddress) -> Session
    ) {
        self.servers = servers
        self.timeout = timeout
        self.startTime = startTime
        self.login = login
        self.reactor = reactor
        self.makeSession = makeSession
        machine = ConnectRaceMachine(servers)
    }

    /// What has happened at each address so far.
    var summary: DatabaseError { machine.summary }

    func start(completion: @escaping (Result<Winner, DatabaseError>) -> Void) {
        self.completion = completion
        perform(machine.startNext())
    }

    /// Closes all sessions. The completion is not called afterwards.
    func cancel() {
        completion = nil
        if let timer = timer.take() { reactor.cancel(timer) }
        for attempt in attempts.values { attempt.cancel() }
        attempts = [:]
    }

    private func perform(_ action: ConnectRaceMachine.Action?) {
        switch action {
        // An address may fail before `open` returns, so a direct call would recurse once for each address.
        case .start(let index): setTimer(after: .zero) { self.open(index) }
        case .fail(let error): finish(.failure(error))
        case nil: break
        }
    }

    private func setTimer(after delay: Duration, _ action: @escaping () -> Void) {
        if let timer = timer.take() { reactor.cancel(timer) }
        timer = reactor.schedule(at: reactor.now + delay) {
            self.timer = nil
            action()
        }
    }

    private func open(_ index: Int) {
        setTimer(after: Self.patience) { self.perform(self.machine.startNext()) }
        let start: Instant = index == 0 ? startTime : reactor.now
        let session: Session = makeSession(servers[index])
        let attempt: Login.Attempt = login.attempt(session)
        attempts[index] = attempt
        attempt.start(deadline: start + timeout) { [self] result in
            attempts[index] = nil
            switch result {
            case .success:
                let wasDelayed: Bool = start - startTime >= min(Self.patience, timeout)
                finish(.success(Winner(session: session, wasDelayed: wasDelayed)))
            case .failure(let error):
                session.close()
                perform(machine.failed(index, with: error))
            }
        }
    }

    private func finish(_ result: Result<Winner, DatabaseError>) {
        let completion = completion
        cancel()
        completion?(result)
    }
}
