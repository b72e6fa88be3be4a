import CLibPQ
import Reactor

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// What a session runs in one round trip.
struct Batch {
    let statements: [Statement]
    /// Whether the batch may commit changes, because it ends a transaction or is a transaction by itself.
    let mayCommit: Bool
    let deadline: Instant
    let completion: (Result<[Rows], DatabaseError>) -> Void
}

/// One connection to the server, which runs one batch at a time. It is used only on the reactor.
///
/// A batch goes out as one pipeline that ends with a synchronization, so without a `BEGIN` of its own it is one transaction
/// and one round trip, whatever the number of statements and of texts to be prepared.
///
/// - Lifetime: the `PGconn` belongs to this object, from `PQconnectStart` to ``close()``. Whoever makes a session
///   closes it.
/// - Callbacks: only the notice receiver, which runs on the reactor inside libpq calls and borrows the session.
final class Session: ReadinessHandler {
    enum State {
        case new
        case connecting(deadline: Instant, (Result<Void, DatabaseError>) -> Void)
        case idle
        case running(Batch, BatchProgress)
        case closed
    }

    let server: ServerAddress

    private let reactor: Reactor
    private let configuration: ClientConfiguration
    /// For tests only: it is called on the Reactor, where no user's code may run.
    private let onNotice: ((String) -> Void)?
    private var state = State.new
    private var connection: OpaquePointer?
    private var watch: Watch?
    private var watchedSocket: CInt = -1
    private var timer: TimerID?
    private var sender = Sender()
    /// Called when the connection breaks while it is idle.
    var onLoss: (() -> Void)?
    /// The reason and progress of the running batch's cancellation.
    private var cancellation: Cancellation?
    /// Whether the running batch's commit stopped waiting for a synchronous standby.
    private var lacksStandby = false

    /// How long a cancelled statement, and the request to cancel it, may take to end before the connection is given up.
    static let cancelGrace: Duration = .seconds(3)

    init(
        _ server: ServerAddress, reactor: Reactor, configuration: ClientConfiguration,
        onNotice: ((String) -> Void)? = nil
    ) {
        self.server = server
        self.reactor = reactor
        self.configuration = configuration
        self.onNotice = onNotice
    }

    deinit {
        assert(connection == nil, "A session must be closed by whoever made it.")
    }

    /// Whether the session is idle, outside any transaction, and able to run a batch.
    var isReady: Bool {
        guard case .idle = state, cancellation == nil, let connection else { return false }
        return PQtransactionStatus(connection) == PQTRANS_IDLE && PQstatus(connection) == CONNECTION_OK
    }

    // MARK: Connecting

    /// Connects, logs in and runs the set-up. A session that failed is closed.
    func open(
        with credentials: LoginCredentials? = nil, deadline: Instant,
        completion: @escaping (Result<Void, DatabaseError>) -> Void
    ) {
        guard case .new = state else { return completion(.failure(DatabaseError(.failed, "The session is in use."))) }
        state = .connecting(deadline: deadline, completion)
        failConnecting(at: deadline)
        let keywords: [(String, String)] = configuration.options.connectKeywords(for: server, credentials: credentials)
        guard let connection = LibPQ.start(keywords) else {
            return fail(DatabaseError(.connectFailed, "There is not enough memory to connect to PostgreSQL."))
        }
        self.connection = connection
        // Verbose messages are the only way to get the SQLSTATE of a refused login from libpq.
        PQsetErrorVerbosity(connection, PQERRORS_VERBOSE)
        PQsetNoticeReceiver(connection, Self.noticeReceiver, Unmanaged.passUnretained(self).toOpaque())
        guard PQstatus(connection) != CONNECTION_BAD else { return failConnecting() }
        // As if `PQconnectPoll` had asked to write.
        watchSocket(for: .writable)
    }

    private func poll() {
        guard let connection else { return }
        let status = PQconnectPoll(connection)
        switch status {
        case PGRES_POLLING_READING: watchSocket(for: .readable)
        case PGRES_POLLING_WRITING: watchSocket(for: .writable)
        case PGRES_POLLING_OK: logIn()
        default: failConnecting()
        }
    }

    /// libpq may switch sockets between two polls, to retry without encryption.
    private func watchSocket(for interest: Readiness) {
        guard let connection else { return }
        let socket = PQsocket(connection)
        guard socket >= 0 else { return failConnecting() }
        if socket != watchedSocket || watch == nil {
            if let watch { reactor.unwatch(watch) }
            watch = reactor.watch(socket, handler: self)
            watchedSocket = socket
        }
        if let watch { reactor.setInterest(interest, of: watch) }
    }

    private func logIn() {
        guard let connection, case .connecting(let deadline, let completion) = state else { return }
        watchSocket(for: .readable)
        guard PQsetnonblocking(connection, 1) == 0, PQenterPipelineMode(connection) == 1 else {
            return fail(DatabaseError(.connectFailed, "libpq could not switch the connection to non-blocking mode."))
        }
        state = .idle
        let setup = configuration.settings(keptBy: PQbackendPID(connection))
        let batch = Batch(statements: [setup], mayCommit: false, deadline: deadline) { [weak self, server] result in
            switch result {
            case .success(let rows):
                if let self, rows.first?[0, 0] != "t" { sender.localSettings = configuration.settings(keptBy: 0) }
                completion(.success(()))
            case .failure(let error):
                self?.close()
                completion(.failure(error.duringSetUp(of: server)))
            }
        }
        run(batch)
        // The set-up is part of the login: when its time is over, close the connection instead of cancelling the
        // statement.
        if case .running = state { failConnecting(at: deadline) }
    }

    private func failConnecting(at deadline: Instant) {
        setTimer(at: deadline) { $0.fail(.silence(of: $0.server)) }
    }

    private func failConnecting() {
        guard let connection else { return }
        fail(LibPQ.connectError(of: connection, at: server.description))
    }

    // MARK: Running

    /// Sends a batch, and passes the result to its completion handler. Only one batch may run at a time.
    func run(_ batch: Batch) {
        guard let connection, case .idle = state, cancellation == nil else {
            return batch.completion(.failure(DatabaseError(.connectionLost, "The connection to PostgreSQL was lost.")))
        }
        let steps = sender.send(batch.statements, on: connection)
        state = .running(batch, BatchProgress(steps: steps ?? []))
        lacksStandby = false
        // Also cancels a commit that waits for a standby. If we only closed the connection, its server process would go
        // on waiting, and many such processes would use up the server's connections.
        setTimer(at: batch.deadline) { $0.cancel(for: DatabaseError(.timedOut, "PostgreSQL did not answer in time.")) }
        guard steps != nil else { return failIO() }
        flush()
    }

    /// Asks the server to cancel the running batch. The batch fails with `error`, unless it finishes first. The
    /// connection stays usable.
    ///
    /// `PQcancel` opens a connection and blocks, so it runs on its own thread. The session accepts no other batch until
    /// that call returns, because a late request would cancel the next batch.
    func cancel(for error: DatabaseError) {
        guard case .running = state, cancellation == nil, let connection else { return }
        guard let request = PQgetCancel(connection) else { return fail(error) }
        let handle = CancelHandle(request: request, session: self)
        cancellation = Cancellation(error: error, isSent: false)
        let reactor = reactor
        let status = Platform.startThread(toBlockIn: {
            handle.send()
            reactor.execute { handle.session?.cancelWasSent() }
        })
        guard status == 0 else {
            handle.drop()
            return fail(error)
        }
        setTimer(at: .now + Self.cancelGrace) { $0.fail(error) }
    }

    private func cancelWasSent() {
        guard cancellation != nil else { return }
        cancellation?.isSent = true
        finishIfDone()
    }

    // MARK: Reading and writing

    func ready(_ readiness: Readiness) {
        guard let connection else { return }
        if readiness.contains(.invalid) {
            watch = nil
            return fail(DatabaseError(.connectionLost, "The socket to PostgreSQL was closed by other code."))
        }
        if case .connecting = state { return poll() }
        if readiness.contains(.readable) { consume(connection) }
        if readiness.contains(.writable), self.connection != nil { flush() }
    }

    /// - Parameter guesses: how many more times to read if `SSL_pending` is unavailable. Two are enough, because
    ///   libpq's buffer has room for at least half a TLS record.
    private func consume(_ connection: OpaquePointer, guesses: Int = 2) {
        guard PQconsumeInput(connection) == 1 else { return failIO() }
        read()
        guard let connection = self.connection, OpenSSL.hasPendingBytes(for: connection) ?? (guesses > 0) else {
            return
        }
        consume(connection, guesses: guesses - 1)
    }

    private func flush() {
        guard let connection, let watch else { return }
        switch PQflush(connection) {
        case 0: reactor.setInterest(.readable, of: watch)
        case 1: reactor.setInterest([.readable, .writable], of: watch)
        default: failIO()
        }
    }

    private func read() {
        while let connection, case .running(let batch, var progress) = state, PQisBusy(connection) == 0 {
            let event = LibPQ.nextEvent(on: connection)
            let action = event.map { progress.handle($0) } ?? .confused
            state = .running(batch, progress)
            switch action {
            case .proceed: break
            case .prepared(let sql, let name): sender.prepared[sql] = name
            case .finish(let result): return finish(batch, result)
            case .confused: return failIO()
            }
        }
        guard let connection, case .idle = state, PQisBusy(connection) == 0 else { return }
        // Input that arrives while no batch is running is either a notice or the end of the connection.
        if PQstatus(connection) == CONNECTION_BAD { failIO() }
    }

    private func finish(_ batch: Batch, _ result: Result<[Rows], DatabaseError>) {
        if case .failure(let error) = result, error.code == .connectionLost { return fail(error) }
        if lacksStandby {
            let error = DatabaseError(
                .connectionLost, "PostgreSQL stopped waiting for a standby: only the primary has the commit.")
            return fail(cancellation?.error ?? error)
        }
        state = .idle
        guard cancellation != nil else {
            setTimer(at: nil)
            return batch.completion(result)
        }
        cancellation?.outcome = (batch, result)
        finishIfDone()
    }

    private func finishIfDone() {
        guard let done = cancellation, done.isSent, let (batch, result) = done.outcome else { return }
        cancellation = nil
        setTimer(at: nil)
        if case .failure(let error) = result, error.sqlState == "57014", !error.effectIsUnknown {
            batch.completion(.failure(done.error))
        } else {
            batch.completion(result)
        }
    }

    private func setTimer(at deadline: Instant?, _ action: @escaping (Session) -> Void = { _ in }) {
        if let timer { reactor.cancel(timer) }
        timer = deadline.map {
            reactor.schedule(at: $0) { [weak self] in
                guard let self else { return }
                self.timer = nil
                action(self)
            }
        }
    }

    // MARK: Closing

    private func failIO() {
        guard connection != nil else { return }
        fail(DatabaseError(.connectionLost, "The connection to PostgreSQL at \(server) was lost."))
    }

    /// Closes the session and reports the error. If the running batch may commit, its effect is unknown.
    private func fail(_ error: DatabaseError) {
        let state = state
        let outcome = cancellation?.outcome
        let onLoss = onLoss
        close()
        switch state {
        case .connecting(_, let completion): completion(.failure(error))
        case .running(let batch, _):
            // A server that does not even answer a cancellation is not busy, but unreachable.
            var error = error.code == .timedOut ? DatabaseError(.connectionLost, error.message) : error
            error.effectIsUnknown = batch.mayCommit && !error.isReadOnly
            batch.completion(.failure(error))
        case .idle:
            // A batch may have finished while its cancel request was still being sent.
            if let (batch, result) = outcome { batch.completion(result) } else { onLoss?() }
        case .new, .closed: break
        }
    }

    /// Closes the connection. A running batch is not notified, because it is the batch's owner that closes.
    func close() {
        state = .closed
        cancellation = nil
        onLoss = nil
        setTimer(at: nil)
        if let watch { reactor.unwatch(watch) }
        watch = nil
        if let connection { PQfinish(connection) }
        connection = nil
    }

    /// Runs on the reactor's thread, inside a libpq call. It borrows the session and the result.
    private static let noticeReceiver: @convention(c) (UnsafeMutableRawPointer?, OpaquePointer?) -> Void = {
        context, result in
        guard let context, let result else { return }
        let session = Unmanaged<Session>.fromOpaque(context).takeUnretainedValue()
        if LibPQ.endsWaitForStandby(result) { session.lacksStandby = true }
        session.onNotice?(LibPQ.text(PQresultErrorField(result, LibPQ.messageField)) ?? "")
    }
}

extension Session {
    private struct Cancellation {
        let error: DatabaseError
        /// Whether `PQcancel` has returned.
        var isSent: Bool
        /// The batch and its result, once it has finished.
        var outcome: (Batch, Result<[Rows], DatabaseError>)?
    }

    /// Passes a cancel request to the thread that sends it.
    ///
    /// Guard: `request` is used only by that thread, or by the reactor if the thread could not start. `session` is read
    /// only on the reactor.
    private final class CancelHandle: @unchecked Sendable {
        private let request: OpaquePointer
        private(set) weak var session: Session?

        init(request: OpaquePointer, session: Session) {
            self.request = request
            self.session = session
        }

        /// Blocks until the request is sent. Only the batch's result shows whether the cancellation succeeded.
        func send() {
            // If the server closes first, SIGPIPE would end the process: `PQcancel` does not block that signal.
            var signals = sigset_t()
            sigemptyset(&signals)
            sigaddset(&signals, SIGPIPE)
            pthread_sigmask(SIG_BLOCK, &signals, nil)
            var errorMessage = [CChar](repeating: 0, count: 256)
            PQcancel(request, &errorMessage, CInt(errorMessage.count))
            PQfreeCancel(request)
        }

        func drop() {
            PQfreeCancel(request)
        }
    }
}
