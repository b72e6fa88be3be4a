import Reactor

/// Says where a server is. Asked at each attempt to connect, so the answer may change; all else comes from the URL.
package protocol EndpointProvider: Sendable {
    /// Called on the Reactor, and calls `completion` there, once. An answer after `connectTimeout` is ignored.
    func endpoint(completion: @escaping (Result<RedisURL.Endpoint, RedisError>) -> Void)

    /// Why the last answer may be out of date, as a sentence for the error of a failed connection.
    var caveat: String? { get }

    /// Called when a new connection to the server is ready.
    func didConnect(to endpoint: RedisURL.Endpoint)

    /// Called when the server cannot be reached, or its handshake has failed.
    func didFailToConnect(to endpoint: RedisURL.Endpoint, with error: RedisError)
}

extension EndpointProvider {
    package var caveat: String? { nil }
    package func didConnect(to endpoint: RedisURL.Endpoint) {}
    package func didFailToConnect(to endpoint: RedisURL.Endpoint, with error: RedisError) {}
}

/// A server that is always where its URL says.
package struct FixedEndpoint: EndpointProvider {
    private let url: RedisURL

    package init(_ url: RedisURL) { self.url = url }

    package func endpoint(completion: @escaping (Result<RedisURL.Endpoint, RedisError>) -> Void) {
        completion(.success(url.endpoint))
    }
}

/// Cycles through equivalent servers, one for each attempt. Guard: it is used on the Reactor only.
final class RotatingEndpoint: EndpointProvider, @unchecked Sendable {
    private let servers: () -> [RedisURL.Endpoint]
    private var rotation = -1

    /// - Parameter servers: must return at least one endpoint.
    init(_ servers: @escaping () -> [RedisURL.Endpoint]) { self.servers = servers }

    func endpoint(completion: @escaping (Result<RedisURL.Endpoint, RedisError>) -> Void) {
        let servers = servers()
        rotation += 1
        completion(.success(servers[rotation % servers.count]))
    }
}

/// One request to an ``EndpointProvider``. Belongs to the Reactor.
final class EndpointRequest {
    private var completion: ((Result<RedisURL.Endpoint, RedisError>) -> Void)?

    /// - Parameter completion: is not called before this returns, lest a command fail within its own `submit`.
    init(
        _ provider: any EndpointProvider, reactor: Reactor,
        completion: @escaping (Result<RedisURL.Endpoint, RedisError>) -> Void
    ) {
        self.completion = completion
        provider.endpoint { result in reactor.atEndOfIteration { self.completion.take()?(result) } }
    }

    func abandon() { completion = nil }
}
