import Foundation
import Logging
import NIOHTTP1
import RedislockKit
import ReservationServiceKit
import Subprocess
import TestSupport
import Testing

#if canImport(System)
    import System
#else
    import SystemPackage
#endif

/// The stores that the service's tests run against.
package enum StoreKind: String, CaseIterable, Sendable, CustomTestStringConvertible {
    case sqlite, postgreSQL

    package var testDescription: String { rawValue }
}

/// A running service and a client that talks with it over HTTP.
package struct TestService: Sendable {
    package static let adminToken = "operator-of-tests"

    package let running: Server.Running
    package let http: WebClient
    package var shop: Shop { running.shop }

    package init(running: Server.Running, http: WebClient) {
        self.running = running
        self.http = http
    }

    /// Runs `body` against a service on a free port, with its own servers and store.
    package static func with(
        _ kind: StoreKind = .sqlite, store: String? = nil, nodes: [String] = [],
        logger: Logger = Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }),
        _ adjust: (inout ServiceSettings) -> Void = { _ in },
        _ body: @escaping @Sendable (TestService) async throws -> Void
    ) async throws {
        let folder = try makeTemporaryDirectory("service")
        defer { removeRecursively(folder) }
        let argument: String
        if let store {
            argument = store
        } else {
            switch kind {
            case .sqlite: argument = "sqlite:\(folder)/reservations.sqlite"
            // The default of 5 s is shorter than a stall.
            case .postgreSQL: argument = try await makeDatabase() + "?connect_timeout=30"
            }
        }
        var settings = ServiceSettings(store: argument, nodes: NodeSet(nodes))
        settings.port = 0
        settings.adminToken = adminToken
        settings.backendToken = backendToken
        settings.limits.requestsPerSecond = 10_000
        settings.limits.burst = 10_000
        // A test that brings its own servers may wait for a lease to expire, so it keeps the short default.
        if nodes.isEmpty { settings.lockTime = .seconds(50) }
        settings.nodes.nodeTimeout = settings.lockTime * 0.32
        settings.nodes.connectTimeout = .seconds(20)
        settings.limits.requestTime = .seconds(120)
        settings.limits.maximumWait = .seconds(120)
        adjust(&settings)
        let server = Server(settings: settings, registry: sharedRegistry, logger: logger)
        let http = WebClient()
        defer { http.close() }
        try await server.run(while: { try await body(TestService(running: $0, http: http)) })
    }

    /// A new database in the cluster that all tests share.
    package static func makeDatabase() async throws -> String {
        let cluster = try await PostgreSQLTestCluster.shared.value
        let name = "service_\(UUID().uuidString.prefix(8).lowercased())"
        let made = try await Subprocess.run(
            .path(FilePath("\(cluster.programs)/createdb")),
            arguments: ["-h", "127.0.0.1", "-p", "\(cluster.port)", "-U", "postgres", name],
            output: .discarded, error: .string(limit: 4_096))
        guard made.terminationStatus.isSuccess else { throw TestSupportError("createdb: \(made.standardError)") }
        return cluster.url(user: "postgres", database: name)
    }

    // MARK: Requests

    /// Guarded by immutability: the parsed JSON is only read.
    package struct Answer: @unchecked Sendable {
        package let head: WebClient.Head
        package let bytes: Data
        package let json: [String: Any]

        package var status: Int { head.status }
        package var text: String { String(decoding: bytes, as: UTF8.self) }
        package var code: String? { json["code"] as? String }
        package var id: String? { json["id"] as? String }
        package var state: String? { json["state"] as? String }
        package func header(_ name: String) -> String? { head[name] }
    }

    package func send(
        _ method: HTTPMethod, _ path: String, as buyer: Buyer? = nil, token: String? = nil, key: String? = nil,
        body: String? = nil, headers: [(String, String)] = [], within: Duration = .seconds(60)
    ) async throws -> Answer {
        var request = WebClient.Request(method, running.url + path)
        if let token = token ?? buyer?.token { request.headers.append(("Authorization", "Bearer \(token)")) }
        if let key { request.headers.append(("Idempotency-Key", key)) }
        request.headers += headers.map { (name: $0.0, value: $0.1) }
        (request.body, request.patience) = (body, within)
        let (head, bytes) = try await http.send(request)
        let json = (try? JSONSerialization.jsonObject(with: bytes)) as? [String: Any]
        return Answer(head: head, bytes: bytes, json: json ?? [:])
    }

    /// Opens an event stream, and returns its text in chunks.
    package func events(
        _ path: String, as buyer: Buyer? = nil, headers: [(String, String)] = []
    ) throws -> some AsyncSequence<String, any Error> {
        try Self.events(running.url + path, as: buyer, headers: headers, http)
    }

    package static func events(
        _ url: String, as buyer: Buyer? = nil, headers: [(String, String)] = [], _ http: WebClient
    ) throws -> some AsyncSequence<String, any Error> {
        var request = WebClient.Request(.GET, url)
        request.patience = .seconds(120)
        if let buyer { request.headers.append(("Authorization", "Bearer \(buyer.token)")) }
        request.headers += headers.map { (name: $0.0, value: $0.1) }
        return try http.listen(request).compactMap { part in
            switch part {
            case .head(let head):
                try #require(head.status == 200 && head["Content-Type"] == "text/event-stream")
                return nil
            // A chunk may end inside a character, which is harmless because tests look only for ASCII.
            case .body(let data): return String(decoding: data, as: UTF8.self)
            }
        }
    }

    package func admin(
        _ method: HTTPMethod, _ path: String, key: String? = nil, body: String? = nil
    ) async throws -> Answer {
        try await send(method, path, token: Self.adminToken, key: key, body: body)
    }

    package func hold(
        _ line: String, as buyer: Buyer, ttl: Int? = nil, key: String = UUID().uuidString,
        headers: [(String, String)] = []
    ) async throws -> Answer {
        let ttl = ttl.map { ",\"ttl\":\($0)" } ?? ""
        return try await send(
            .POST, "/v1/reservations", as: buyer, key: key, body: "{\"lines\":[\(line)]\(ttl)}", headers: headers)
    }

    package func seat(_ label: String, as buyer: Buyer, ttl: Int? = nil, key: String = UUID().uuidString) async throws
        -> Answer
    {
        try await hold("{\"item\":\"concert\",\"seat\":\"\(label)\"}", as: buyer, ttl: ttl, key: key)
    }

    /// Repeats the request while the store is too busy or the same request is still in progress.
    package func verdict(onSeat label: String, as buyer: Buyer, key: String) async throws -> Answer {
        while true {
            let answer = try await seat(label, as: buyer, key: key)
            if answer.status != 503, answer.code != "idempotency-in-progress" { return answer }
        }
    }

    /// The probe gives its checks only 2 s, so a single 503 may come from a stalled machine.
    package func expectReadiness(_ status: Int) async throws {
        try await waitUntil("/readyz answers \(status)") { try await send(.GET, "/readyz").status == status }
    }
}

/// A buyer with a new identity.
package struct Buyer: Sendable {
    package let token = Caller.makeSecret()

    package init() {}
}

/// The built program.
package enum Program {
    /// Timeouts for `serve` and `demo`. The node timeout is the longest that its leases of 5 s allow.
    package static let patience = ["--node-timeout", "1600ms", "--connect-timeout", "20s"]

    /// The build puts the executable next to the test bundle.
    package static let path: String = {
        do {
            return try SupervisedProcess.sibling("reservation-service")
        } catch {
            fatalError("\(error)")
        }
    }()
}
