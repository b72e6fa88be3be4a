/// The credentials for one connection. If `user` is `nil`, the URL's user applies.
package struct LoginCredentials: Sendable {
    /// Gets the server's host and port, or its path.
    package typealias Provider = @Sendable (_ location: String) async throws -> LoginCredentials

    package let user: String?
    package let password: String

    package init(user: String?, password: String) {
        self.user = user
        self.password = password
    }
}

/// One call of a credentials provider, which runs in its own task. Guard: all else happens on the Reactor.
package final class CredentialsRequest: @unchecked Sendable {
    package struct Failure: Error {
        package let message: String
    }

    private var completion: ((Result<LoginCredentials, Failure>) -> Void)?
    private var task: Task<Void, Never>?

    package init(
        _ provider: @escaping LoginCredentials.Provider, location: String, reactor: Reactor,
        completion: @escaping (Result<LoginCredentials, Failure>) -> Void
    ) {
        self.completion = completion
        task = Task.detached {
            let result: Result<LoginCredentials, Failure>
            do {
                result = .success(try await provider(location))
            } catch {
                // Report only the error's type, because its text may contain a secret.
                result = .failure(
                    Failure(message: "The provider of credentials for \(location) has thrown \(type(of: error))."))
            }
            reactor.execute { self.completion.take()?(result) }
        }
    }

    /// Cancelling runs the provider's handlers, which must not happen on the Reactor.
    package func abandon() {
        guard completion.take() != nil, let task else { return }
        Task.detached { task.cancel() }
    }
}
