import Reactor

/// A client's connection pool, which carries out the actions of ``PoolMachine``. It is used only on the reactor.
final class Pool {
    /// Tracks a call from its wait for a connection to its result, so that it can be cancelled.
    final class Call {
        fileprivate enum State {
            case waiting(PoolMachine.WaiterID, TimerID?, (Result<PoolMachine.ConnectionID, DatabaseError>) -> Void)
            case running(Session)
            case done
        }

        fileprivate var state = State.done
        /// Whether the call's statement had to run without waiting for locked rows.
        fileprivate(set) var wasDeniedRowWait: Bool = false

        init() {}
    }

    struct RowWait {
        let lockTimeout: Duration?
    }

    private let configuration: ClientConfiguration
    private let reactor: Reactor
    private let resolver: Resolver
    private let login: Login
    private let onNotice: ((String) -> Void)?
    private var machine: PoolMachine
    private var sessions: [PoolMachine.ConnectionID: Session] = [:]
    private var waiting: [PoolMachine.WaiterID: Call] = [:]
    private var lastWaiter: UInt64 = 0
    /// The connections that are being opened.
    private var races: [PoolMachine.ConnectionID: ConnectRace] = [:]
    /// The address to try first. It moves on past addresses that are silent or refuse us.
    private var firstServer: ServerAddress?
    private var ticker: (at: Instant, timer: TimerID)?
    private var onFinish: [() -> Void] = []
    private var isFinished = false

    init(
        configuration: ClientConfiguration, reactor: Reactor, lookup: @escaping Resolver.Lookup,
        onNotice: ((String) -> Void)?
    ) {
        self.configuration = configuration
        self.reactor = reactor
        self.onNotice = onNotice
        resolver = Resolver(reactor: reactor, lookup: lookup)
        login = Login(configuration, reactor: reactor)
        machine = PoolMachine(limits: configuration.limits, generator: SystemRandomNumberGenerator())
    }

    var connectionCount: Int { machine.connectionCount }
    var idleCount: Int { machine.idleCount }
    var waiterCount: Int { machine.waiterCount }
    var lookupCount: Int { resolver.waiterCount }

    // MARK: Work

    /// Lends a connection to `completion`, which gives it back with ``release(_:)``.
    func acquire(
        _ call: Call, isUrgent: Bool = false, waitsForRows: Bool = false,
        completion: @escaping (Result<PoolMachine.ConnectionID, DatabaseError>) -> Void
    ) {
        lastWaiter += 1
        let waiter = lastWaiter
        waiting[waiter] = call
        call.state = .waiting(waiter, nil, completion)
        apply(machine.acquire(waiter, isUrgent: isUrgent, waitsForRows: waitsForRows, at: reactor.now))
        guard case .waiting = call.state else { return }
        let timer = reactor.schedule(at: reactor.now + acquireTimeout) { [weak self] in self?.giveUp(waiter) }
        call.state = .waiting(waiter, timer, completion)
    }

    private var acquireTimeout: Duration {
        guard !login.hasSucceeded, let first = configuration.firstAcquireTimeout else {
            return configuration.acquireTimeout
        }
        return first
    }

    func release(_ id: PoolMachine.ConnectionID) {
        let isUsable = sessions[id]?.isReady ?? false
        apply(machine.release(id, isUsable: isUsable, at: reactor.now))
        scheduleTick(at: reactor.now + configuration.idleTime)
    }

    /// Runs a batch on a connection that is lent to the caller.
    func run(_ batch: Batch, on id: PoolMachine.ConnectionID, _ call: Call) {
        guard let session = sessions[id] else {
            return batch.completion(.failure(DatabaseError(.connectionLost, "The connection to PostgreSQL was lost.")))
        }
        call.state = .running(session)
        session.run(
            Batch(statements: batch.statements, mayCommit: batch.mayCommit, deadline: batch.deadline) {
                call.state = .done
                batch.completion($0)
            })
    }

    /// Acquires a connection, runs one batch on it, and releases it.
    ///
    /// - Parameter rowWait: for a write that may wait for rows, with its own lock timeout if it has one.
    func perform(
        _ statements: [Statement], mayCommit: Bool, isUrgent: Bool, rowWait: RowWait? = nil, timeout: Duration,
        _ call: Call,
        _ completion: @escaping (Result<[Rows], DatabaseError>) -> Void
    ) {
        acquire(call, isUrgent: isUrgent, waitsForRows: rowWait != nil) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let id):
                call.wasDeniedRowWait = rowWait != nil && !machine.allowsRowWait(on: id)
                var statements = statements
                if let limit: Duration = call.wasDeniedRowWait ? .milliseconds(2) : rowWait?.lockTimeout {
                    let value = ClientConfiguration.milliseconds(limit)
                    statements.insert(Statement("SELECT set_config('lock_timeout', $1, true)", [value]), at: 0)
                }
                let index: Int = statements.firstIndex { $0.deferredAnswer != nil } ?? 0
                let deferred: DeferredAnswer? = statements.dropFirst(index).first?.deferredAnswer
                if deferred != nil { statements += DeferredAnswer.commitAndRead }
                // The batch's timeout begins when it can run.
                let batch = Batch(statements: statements, mayCommit: mayCommit, deadline: reactor.now + timeout) {
                    result in
                    self.release(id)
                    completion(result.map { deferred?.restore(at: index, in: $0) ?? $0 })
                }
                run(batch, on: id, call)
            }
        }
    }

    /// Cancels a call. A waiting call fails at once, and a running call ends when the server has stopped it.
    func cancel(_ call: Call) {
        let error = DatabaseError(.cancelled, "The task was cancelled.")
        switch call.state {
        case .waiting(let waiter, let timer, let completion):
            guard machine.abandon(waiter) != nil else { return }
            end(waiter, call, timer)
            completion(.failure(error))
        case .running(let session): session.cancel(for: error)
        case .done: break
        }
    }

    private func giveUp(_ waiter: PoolMachine.WaiterID) {
        guard let call = waiting[waiter], case .waiting(_, _, let completion) = call.state,
            var error = machine.abandon(waiter)
        else { return }
        // A pool without any connection is not exhausted, but still waits for a server.
        if error.code == .exhausted, sessions.isEmpty, let obstacle { error = obstacle }
        end(waiter, call, nil)
        completion(.failure(error))
    }

    /// What the oldest attempt to connect is waiting for.
    private var obstacle: DatabaseError? {
        if let race = races.min(by: { $0.key < $1.key })?.value { return race.summary }
        return resolver.waiterCount > 0 ? .slowLookup : nil
    }

    private func end(_ waiter: PoolMachine.WaiterID, _ call: Call, _ timer: TimerID?) {
        if let timer { reactor.cancel(timer) }
        waiting[waiter] = nil
        call.state = .done
    }

    private func answer(_ waiter: PoolMachine.WaiterID, _ result: Result<PoolMachine.ConnectionID, DatabaseError>) {
        guard let call = waiting[waiter], case .waiting(_, let timer, let completion) = call.state else { return }
        end(waiter, call, timer)
        completion(result)
    }

    // MARK: Connections

    private func apply(_ actions: [PoolMachine.Action]) {
        for action in actions {
            switch action {
            case .open(let id): open(id)
            case .close(let id): sessions.removeValue(forKey: id)?.close()
            case .give(let id, let waiter): answer(waiter, .success(id))
            case .refuse(let waiter, let error): answer(waiter, .failure(error))
            case .tick(let instant): scheduleTick(at: instant)
            case .finished: finish()
            }
        }
    }

    private func open(_ id: PoolMachine.ConnectionID) {
        let start: Instant = reactor.now
        let names = configuration.options.namesToResolve
        guard !names.isEmpty else { return connect(id, to: [:], since: start) }
        lookUp(names, until: start + configuration.connectTimeout) { [weak self] result in
            switch result {
            case .failure(let error): self?.opened(id, .failure(error))
            case .success(let found): self?.connect(id, to: found, since: start)
            }
        }
    }

    private func connect(_ id: PoolMachine.ConnectionID, to addresses: [String: [String]], since start: Instant) {
        let servers: [ServerAddress] = configuration.options.servers(resolved: addresses, startingAt: firstServer)
        let race = ConnectRace(
            servers, timeout: configuration.connectTimeout, since: start, login: login, reactor: reactor
        ) { [reactor, configuration, onNotice] server in
            Session(server, reactor: reactor, configuration: configuration, onNotice: onNotice)
        }
        races[id] = race
        race.start { [weak self] result in
            guard let self else { return }
            races[id] = nil
            switch result {
            case .success(let winner):
                if winner.wasDelayed { firstServer = winner.session.server }
                login.recordSuccess()
                opened(id, .success(winner.session))
            case .failure(let error):
                // A refusal has kept the further addresses from being tried.
                if error.code == .refused { firstServer = servers[1 % servers.count] }
                opened(id, .failure(login.recording(error)))
            }
        }
    }

    /// Resolves the host names, and succeeds if at least one has an address. A lookup that misses the deadline keeps
    /// running, so that the next attempt can use its result.
    private func lookUp(
        _ names: [String], until deadline: Instant,
        _ completion: @escaping (Result<[String: [String]], DatabaseError>) -> Void
    ) {
        var question: Resolver.Question?
        let timer = reactor.schedule(at: deadline) { [resolver] in
            if let question { resolver.abandon(question) }
            completion(.failure(.slowLookup))
        }
        question = resolver.resolve(names) { [reactor] answer in
            reactor.cancel(timer)
            let found = answer.compactMapValues { try? $0.get() }
            guard found.isEmpty else { return completion(.success(found)) }
            let reasons = names.map { name in
                guard case .failure(let failure)? = answer[name] else { return name }
                return "\(name): \(failure.text)"
            }
            let text = "Could not find the database's address: \(reasons.joined(separator: "; "))."
            completion(.failure(DatabaseError(.connectFailed, text)))
        }
    }

    private func opened(_ id: PoolMachine.ConnectionID, _ result: Result<Session, DatabaseError>) {
        switch result {
        case .success(let session):
            session.onLoss = { [weak self] in
                guard let self else { return }
                self.apply(self.machine.lost(id, at: self.reactor.now))
            }
            sessions[id] = session
            apply(machine.opened(id, at: reactor.now))
        case .failure(let error): apply(machine.openFailed(id, error, at: reactor.now))
        }
    }

    private func scheduleTick(at instant: Instant) {
        guard !isFinished else { return }
        if let ticker {
            guard instant < ticker.at else { return }
            reactor.cancel(ticker.timer)
        }
        let timer = reactor.schedule(at: instant) { [weak self] in
            guard let self else { return }
            self.ticker = nil
            self.apply(self.machine.tick(at: self.reactor.now))
            if self.machine.idleCount > 0 { self.scheduleTick(at: self.reactor.now + self.configuration.idleTime) }
        }
        ticker = (instant, timer)
    }

    /// Opens the minimum number of connections.
    func start() {
        apply(machine.tick(at: reactor.now))
    }

    // MARK: Closing

    /// Closes the pool, and calls `completion` when the running calls have ended.
    func close(_ completion: @escaping () -> Void) {
        guard !isFinished else { return completion() }
        onFinish.append(completion)
        apply(machine.close())
        for (id, race) in races {
            races[id] = nil
            race.cancel()
            opened(id, .failure(.closed))
        }
    }

    private func finish() {
        isFinished = true
        if let ticker { reactor.cancel(ticker.timer) }
        ticker = nil
        let waiters = onFinish
        onFinish = []
        for waiter in waiters { waiter() }
    }
}

extension DatabaseError {
    fileprivate static let slowLookup = DatabaseError(
        .connectFailed, "The database's host name could not be looked up in time.")
}
