import Reactor

/// Gets the credentials for a pool's new connections, and judges their failures. It is used only on the reactor.
final class Login {
    typealias Keywords = [(String, String)]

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

    /// Opens the session, with the provider's credentials if there is a provider.
    func open(
        _ session: Session, with keywords: Keywords, deadline: Instant,
        completion: @escaping (Result<Void, DatabaseError>) -> Void
    ) {
        guard let provider else {
            return session.open(keywords, deadline: deadline) { completion(self.record($0)) }
        }
        let fail: (String) -> Void = { [history, location] reason in
            history.failed(at: location, because: reason)
            completion(.failure(DatabaseError(.connectFailed, reason)))
        }
        var server: [String: String] = Self.firstServer(in: keywords)
        var request: CredentialsRequest?
        let timer: TimerID = reactor.schedule(at: deadline) { [location] in
            request?.abandon()
            fail("The provider of credentials for \(location) took longer than `connectTimeout`.")
        }
        request = CredentialsRequest(provider, location: Self.address(of: server), reactor: reactor) { [self] in
            reactor.cancel(timer)
            switch $0 {
            case .failure(let error): fail(error.message)
            case .success(let credentials):
                server["password"] = credentials.password
                if let user = credentials.user { server["user"] = user }
                session.open(server.map { ($0.key, $0.value) }, deadline: deadline) { result in
                    completion(self.record(result.mapError { $0.hiding(credentials.password) }))
                }
            }
        }
    }

    /// Keeps only the first of the servers, because a token may be valid for one host.
    private static func firstServer(in keywords: Keywords) -> [String: String] {
        var server: [String: String] = Dictionary(keywords) { _, last in last }
        for list in ["host", "hostaddr", "port"] { server[list] = String(server[list]?.prefix { $0 != "," } ?? "") }
        return server
    }

    private static func address(of server: [String: String]) -> String {
        let given: [String: String] = server.filter { !$0.value.isEmpty }
        return "\(given["host"] ?? given["hostaddr"] ?? ""):\(given["port"] ?? "5432")"
    }

    private func record(_ result: Result<Void, DatabaseError>) -> Result<Void, DatabaseError> {
        guard case .failure(let error) = result else {
            history.hasLoggedIn = true
            history.succeeded(at: location)
            return result
        }
        // Every failure is reported, because poolers and TLS refuse a login without the usual SQLSTATE.
        history.failed(at: location, because: error.message)
        // Class 53 is a lack of resources, which counts as an outage anyway.
        let isRefusal: Bool = error.code == .refused || error.code == .server && error.sqlState?.hasPrefix("53") != true
        guard isRefusal, history.hasLoggedIn else { return result }
        var outage: DatabaseError = DatabaseError(
            .refused, "\(error.message) \(LoginHistory.outageRemark)", sqlState: error.sqlState)
        outage.isLoginOutage = true
        return .failure(outage)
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
