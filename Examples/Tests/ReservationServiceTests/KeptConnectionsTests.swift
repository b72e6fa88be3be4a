import Foundation
import NIOHTTP1
import ReservationServiceKit
import ServiceSupport
import Subprocess
import TestSupport
import Testing

@Suite("The HTTP client of the rush load test", .timeLimit(.minutes(5)))
struct KeptConnectionsTests {
    /// Runs a server that answers with the client's port. After /last it closes the connection at the next request, and
    /// it never answers /never.
    private static func withServer(most: Int, _ body: (KeptConnections) async throws -> Void) async throws {
        let script = """
            import http.server
            class Handler(http.server.BaseHTTPRequestHandler):
                protocol_version, is_last = "HTTP/1.1", False
                def do_GET(self):
                    self.close_connection, self.is_last = self.is_last, self.path == "/shop/last"
                    if self.close_connection or self.path == "/shop/never": return
                    self.wfile.write(b"HTTP/1.1 200 OK\\r\\nContent-Length: 5\\r\\n\\r\\n%05d" % self.client_address[1])
            server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
            print(server.server_port, flush=True)
            server.serve_forever()
            """
        _ = try await Subprocess.run(
            .name("python3"), arguments: ["-c", script], input: .none, output: .sequence, error: .discarded
        ) { execution in
            defer { try? execution.send(signal: .terminate) }
            var lines = execution.standardOutput.strings().makeAsyncIterator()
            let port = try #require(try await lines.next()).trimmingCharacters(in: .whitespacesAndNewlines)
            let client = try #require(KeptConnections("http://127.0.0.1:\(port)/shop", most: most))
            defer { client.close() }
            try await body(client)
        }
    }

    private static func port(_ client: KeptConnections, _ path: String = "/") async throws -> [UInt8] {
        Array(try await client.send(.GET, path, within: .seconds(60)).body.readableBytesView)
    }

    @Test("Concurrent requests share at most the maximum number of connections")
    func kept() async throws {
        try await Self.withServer(most: 3) { client in
            let ports = try await withThrowingTaskGroup(of: [UInt8].self) { group in
                for _ in 0..<50 { group.addTask { try await Self.port(client) } }
                return try await group.reduce(into: []) { $0.append($1) }
            }
            #expect(ports.count == 50 && Set(ports).count <= 3)
        }
    }

    @Test("A connection that the server closes is replaced, and a request ends on timeout or cancellation")
    func failures() async throws {
        try await Self.withServer(most: 1) { client in
            let first = try await Self.port(client, "/last")
            #expect(try await Self.port(client) != first)
            await #expect(throws: (any Error).self) { try await client.send(.GET, "/never", within: .milliseconds(50)) }
            let cancelled = Task { try await client.send(.GET, "/never", within: .seconds(3_600)) }
            cancelled.cancel()
            await #expect(throws: (any Error).self) { try await cancelled.value }
            #expect(try await Self.port(client).count == 5)
        }
    }

    @Test("For a URL with TLS or a user name, the rush falls back to Foundation's client")
    func otherAddresses() async throws {
        #expect(KeptConnections("https://127.0.0.1:1", most: 1) == nil)
        try await TestService.with { service in
            let url = service.running.url.replacingOccurrences(of: "://", with: "://user@")
            #expect(KeptConnections(url, most: 1) == nil)
            var plan = RushPlan(url: url, item: "drop-atomic")
            (plan.units, plan.buyers, plan.seconds, plan.adminToken) = (2, 5, 0.1, TestService.adminToken)
            let result = try await Rush(plan).run()
            #expect(result.isClean && result.confirmed == 2 && result.soldOut == 3, "\(result.table)")
        }
    }

    @Test(
        "A rush inside the service's process uses no more connections than the limit of open files leaves",
        arguments: [256, 1_024, 10_240])
    func files(limit: Int) {
        var limits = ServiceSettings.Limits()
        limits.fit(openFiles: limit)
        #expect((64...limit - limits.connections - 64).contains(limits.rushConnections(openFiles: limit)))
    }
}
