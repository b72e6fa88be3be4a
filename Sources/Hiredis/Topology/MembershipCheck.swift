import Reactor

/// The check of one attempt to connect to a Cluster's server. It runs beside that attempt, and so adds little time.
///
/// Belongs to the Reactor.
final class MembershipCheck {
    private let membership: ClusterMembership
    private let server: RedisURL.Endpoint
    private var verdict: Result<Void, RedisError>?
    private var onVerdict: ((Result<Void, RedisError>) -> Void)?
    private var isAbandoned: Bool = false

    init(_ membership: ClusterMembership, server: RedisURL, until deadline: Instant) {
        self.membership = membership
        self.server = server.endpoint
        membership.verify(server, until: deadline) { error in
            let verdict: Result<Void, RedisError> = error.map(Result.failure) ?? .success(())
            self.verdict = verdict
            self.onVerdict.take()?(verdict)
        }
    }

    /// Tells whether the attempt's connection may be used. `completion` may be called before this returns.
    func admit(completion: @escaping (Result<Void, RedisError>) -> Void) {
        guard let verdict else {
            onVerdict = completion
            return
        }
        completion(verdict)
    }

    /// Passes the error with which a failed attempt ends. `completion` may be called before this returns.
    func review(_ failure: RedisError, completion: @escaping (RedisError) -> Void) {
        membership.review(failure, of: server) { error in
            if !self.isAbandoned { completion(error) }
        }
    }

    /// No completion is called afterwards.
    func abandon() {
        isAbandoned = true
        onVerdict = nil
    }
}
