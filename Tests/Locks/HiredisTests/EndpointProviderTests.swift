import Synchronization
import TestSupport
import Testing

@testable import Hiredis

@Suite("Endpoint providers", .timeLimit(.minutes(5)))
struct EndpointProviderTests {
    private final class MovingEndpoint: EndpointProvider {
        let current: Mutex<RedisURL.Endpoint>

        init(_ endpoint: RedisURL.Endpoint) { current = Mutex(endpoint) }

        func endpoint(completion: @escaping (Result<RedisURL.Endpoint, RedisError>) -> Void) {
            completion(.success(current.withLock { $0 }))
        }
    }

    private static func answer(_ word: String, on peer: FakePeerConnection) throws {
        try peer.shakeHands()
        while true {
            _ = try peer.readCommand()
            try peer.send("+\(word)\r\n")
        }
    }

    private final class SilentEndpoint: EndpointProvider {
        let questions = Mutex(0)

        func endpoint(completion: @escaping (Result<RedisURL.Endpoint, RedisError>) -> Void) {
            questions.withLock { $0 += 1 }
        }
    }

    @Test("`reconnect` restarts a connection attempt that is still waiting for its endpoint")
    func movesMeanwhile() async throws {
        let provider = SilentEndpoint()
        let configuration = testConfiguration { ($0.endpoints, $0.connectTimeout) = (provider, .seconds(60)) }
        try await withClient("redis://127.0.0.1:1", configuration) { client in
            async let _ = client.failure(of: "PING")
            try await waitUntil("the provider is asked") { provider.questions.withLock { $0 } == 1 }
            await client.reconnect()
            #expect(provider.questions.withLock { $0 } == 2)
        }
    }

    @Test("Each new connection goes to the provider's current endpoint")
    func moves() async throws {
        try await FakePeer.with {
            try Self.answer("first", on: $0)
        } _: { first in
            try await FakePeer.with {
                try Self.answer("second", on: $0)
            } _: { second in
                let provider = MovingEndpoint(try RedisURL(first.url).endpoint)
                try await withClient(first.url, testConfiguration { $0.endpoints = provider }) { client in
                    #expect(try await client.command("GET", "x") == .status("first"))
                    let moved = try RedisURL(second.url).endpoint
                    provider.current.withLock { $0 = moved }
                    #expect(try await client.command("GET", "x") == .status("first"))
                    await client.replaceConnection(because: RedisError(.connectionLost, "The server has moved."))
                    #expect(try await client.command("GET", "x") == .status("second"))
                }
            }
        }
    }
}

extension RedisClient {
    fileprivate func reconnect() {
        connection.reconnect(because: RedisError(.connectionLost, "The server has moved."))
    }
}
