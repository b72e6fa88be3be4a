import Reactor

/// Gets the credentials for a pool's new connections, and judges their failures. It is used only on the reactor.
final class Login {
    /// Opens one session, with the provider's credentials if there is a provider.
    final class Attempt {
        private let session: Session
        private let provider: LoginCredentials.Provider?
        private let reactor: Reactor
        private var request: CredentialsRequest?
        private var timer: TimerID?

        fileprivate init(_ session: Session, provider: LoginCredentials.Provider?, reactor: Reactor) {
            self.session = session
            self.provider = provider
            self.reactor = reactor
        }

        func start(deadline: Instant, completion: @escaping (Result<Void, DatabaseError>) -> Void) {
            guard let provider else { return session.open(deadline: deadline, completion: completion) }
            timer = reactor.schedule(at: deadline) { [self] in
                timer = nil
                stopWaiting()
                let reason = "The provider of credentials for \(session.server) took longer than `connectTimeout`."
                completion(.failure(DatabaseError(.connectFailed, reason)))
            }
            request = CredentialsRequest(provider, location: session.server.location, reactor: reactor) {
                [self] result in
                stopWaiting()
                switch result {
                case .failure(let error): completion(.failure(DatabaseError(.connectFailed, error.message)))
                case .success(let credentials):
                    session.open(with: credentials, deadline: deadline) { result in
                        completion(result.mapError { $0.hiding(credentials.password) })
                    }
                }
            }
        }

        /// Closes the session. The completion is not called afterwards.
        func cancel() {
            stopWaiting()
            session.close()
        }

        private func stopWaiting() {
            if let timer = timer.take() { reactor.cancel(timer) }
            request.take()?.abandon()
        }
    }

    private let provider: LoginCredentials.Provider?
    private let location: String
    private let reactor: Reactor
    private let history: LoginHistory

    init(_ configuration: ClientConfiguration, reactor: Reactor) {
        provider = configuration.credentials
        location = configuration.options.location
        self.reactor = reactor
        // A log handler is the user's code, which must not run on the reactor.
        history = LoginHistory { [report = configuration.onLoginFailure] reason in Task.detached { report(reason) } }
    }

    var hasSucceeded: Bool { history.hasLoggedIn }

    func attempt(_ session: Session) -> Attempt { Attempt(session, provider: provider, reactor: reactor) }

    func recordSuccess() {
        history.hasLoggedIn = true
        history.succeeded(at: location)
    }

    /// Reports the failure of all addresses. If the pool has logged in before, a refusal is returned as an outage.
    func recording(_ error: DatabaseError) -> DatabaseError {
        // Every failure is reported, because poolers and TLS refuse a login without the usual SQLSTATE.
        // Servers that refuse in turn, each under its own name, count as one repeated reason.
        history.failed(at: location, because: error.message, gist: error.sqlState)
        // Class 53 is a lack of resources, which counts as an outage anyway.
        let isRefusal: Bool = error.code == .refused || error.code == .server && error.sqlState?.hasPrefix("53") != true
        guard isRefusal, history.hasLoggedIn else { return error }
        var outage: DatabaseError = DatabaseError(
            .refused, "\(error.message) \(LoginHistory.outageRemark)", sqlState: error.sqlState)
        outage.isLoginOutage = true
        return outage
    }
}

extension DatabaseError {
    /// Whether waiting for a connection is useless.
    var isPermanentRefusal: Bool { code == .refused && !isLoginOutage }

    /// A proxy may repeat the token that it refuses.
    fileprivate func hiding(_ secret: String) -> DatabaseError {
        guard !secret.isEmpty else { return self }
        return DatabaseError(code, message.replacing(secret, with: "***"), sqlState: sqlState)
    }
}
