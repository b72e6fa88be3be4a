import Foundation
import Logging
import NIOHTTP1
import ReservationServiceKit
import ServiceSupport
import Subprocess
import Synchronization
import TestSupport
import Testing

@Suite("Admission, limits and logging of all requests", .timeLimit(.minutes(5)))
struct FrontTests {
    private static let poster = "{\"item\":\"poster\"}"

    @Test(
        "The client's address is read from X-Forwarded-For, counting trusted proxies from the right, without its port",
        arguments: [
            (["9.9.9.9, 1.2.3.4"], 1, "1.2.3.4"), (["9.9.9.9, 1.2.3.4:555", "10.0.0.1"], 2, "1.2.3.4"),
            (["[2001:db8::1]:443,10.0.0.1"], 2, "2001:db8::1"), (["[2001:db8::1]"], 1, "2001:db8::1"),
            (["2001:db8::1"], 1, "2001:db8::1"), (["1.2.3.4"], 2, nil), (["1.2.3.4"], 0, nil), ([], 1, nil),
        ] as [([String], Int, String?)])
    func forwarded(fields: [String], proxies: Int, client: String?) {
        #expect(ForwardedFor.client(in: fields, behind: proxies) == client)
    }

    @Test(
        "Anonymous callers are rate-limited by their forwarded address, and being behind TLS implies one proxy",
        arguments: [nil, 2])
    func limitedByAddress(proxies: Int?) async throws {
        try await TestService.with { settings in
            (settings.isBehindTLS, settings.trustedProxies) = (proxies == nil, proxies)
            (settings.limits.requestsPerSecond, settings.limits.burst) = (0.001, 1)
        } _: { service in
            for (start, status) in [("a, 10.0.0.1:1", 201), ("b, 10.0.0.1:2", 429), ("a, 10.0.0.2:1", 201)] {
                let field = ("X-Forwarded-For", start + (proxies == nil ? "" : ", 10.9.9.9"))
                let answer = try await service.send(.POST, "/v1/sessions", headers: [field])
                #expect(answer.status == status)
            }
        }
    }

    @Test("At the limit of concurrent requests, new buyers get 503, but monitoring, holders and operators are served")
    func overloaded() async throws {
        try await TestService.with {
            $0.limits.requests = 1
        } _: { service in
            let buyer = Buyer()
            var events = try service.events("/v1/items/poster/events").makeAsyncIterator()
            #expect(try await events.next() != nil)
            let id = try #require(try await service.hold(Self.poster, as: buyer).id)
            try await service.shop.admission.newcomers.inside {
                let refused = try await service.hold(Self.poster, as: Buyer())
                #expect(refused.status == 503 && refused.code == "overloaded")
                var waits: Set<String?> = []
                for _ in 0..<40 { waits.insert(try await service.hold(Self.poster, as: Buyer()).header("Retry-After")) }
                #expect(waits.count > 1 && waits.isSubset(of: ["1", "2", "3", "4", "5"]))
                for path in ["/healthz", "/readyz", "/metrics", "/"] {
                    #expect(try await service.send(.GET, path).status == 200)
                }
                #expect(try await service.admin(.GET, "/v1/admin/overview").status == 200)
                for step in ["extend", "confirm"] {
                    #expect(try await service.send(.POST, "/v1/reservations/\(id)/\(step)", as: buyer).status == 200)
                }
            }
            #expect(try await service.send(.GET, "/v1/items/poster").json["available"] as? Int == 23)
            #expect(try await events.next() != nil)
        }
    }

    @Test("When many requests have waited too long for an item, a new buyer gets 503 for that item only")
    func backlog() async throws {
        let arrival = ContinuousClock.now - .seconds(600)
        try await TestService.with { service in
            func whileWaiting(_ count: Int) async throws {
                guard count > 0 else {
                    let refused = try await service.hold(Self.poster, as: Buyer())
                    #expect(
                        refused.status == 503 && refused.code == "overloaded" && refused.header("Retry-After") != nil)
                    #expect(try await service.seat("A1", as: Buyer()).status == 201)
                    return
                }
                try await service.shop.backlog.admit("poster", at: arrival) {
                    try await whileWaiting(count - 1)
                }
            }
            try await whileWaiting(Backlog.smallestCrowd)
            #expect(try await service.hold(Self.poster, as: Buyer()).status == 201)
        }
    }

    @Test("The operator's overview starts no audit, and shows the latest one that was requested")
    func auditOnRequest() async throws {
        try await TestService.with { service in
            for _ in 0..<20 { #expect(try await service.admin(.GET, "/v1/admin/overview").json["invariants"] == nil) }
            let time = try #require(try await service.admin(.GET, "/v1/admin/invariants").json["checkedAt"] as? String)
            let shown = try await service.admin(.GET, "/v1/admin/overview").json["invariants"] as? [String: Any]
            #expect(shown?["checkedAt"] as? String == time)
        }
    }

    @Test("A request whose body is still arriving does not count against the limit of concurrent requests")
    func slowSenders() async throws {
        try await TestService.with {
            ($0.limits.requests, $0.limits.requestTime) = (4, .seconds(120))
        } _: { service in
            let script = """
                import http.client, sys
                def connect(): return http.client.HTTPConnection(sys.argv[1], timeout=60)
                body, slow, other = b'{"lines":[{"item":"poster"}]}', [], connect()
                for number in range(6):
                    slow.append(connect())
                    slow[-1].request("POST", "/v1/reservations", body[:5], {
                        "Authorization": "Bearer " + sys.argv[2], "Idempotency-Key": number,
                        "Content-Type": "application/json", "Content-Length": len(body)})
                    other.request("GET", "/v1/items")
                    answer = other.getresponse()
                    assert answer.read() and answer.status == 200, answer.status
                for sender in slow:
                    sender.send(body[5:])
                    assert sender.getresponse().status == 201
                """
            let address = String(service.running.url.dropFirst("http://".count))
            let result = try await Subprocess.run(
                .name("python3"), arguments: ["-c", script, address, Buyer().token], output: .discarded,
                error: .string(limit: 4_096))
            #expect(result.terminationStatus == .exited(0), "\(result.standardError)")
            #expect(service.shop.admission.newcomers.count == 0)
        }
    }

    @Test("A request whose path ends in z is logged, and a health check is not")
    func logged() async throws {
        let log = RouteLog()
        try await TestService.with(logger: Logger(label: "test") { _ in log }) { _ in
        } _: { service in
            _ = try await service.send(.GET, "/healthz")
            _ = try await service.send(.DELETE, "/v1/requests/quiz", as: Buyer())
            #expect(log.routes.all.withLock { $0 } == ["/v1/requests/{key}"])
        }
    }

    @Test("Each limit of a reservation in openapi.json is accepted, and one beyond it is refused")
    func documentedLimits() async throws {
        try await TestService.with {
            // The document states the greatest limits that the settings allow.
            ($0.limits.cartLines, $0.limits.longestHold, $0.hold) = (128, .seconds(30 * 86_400), .seconds(30 * 86_400))
        } _: { service in
            let document = try JSONSerialization.jsonObject(with: Data(PageFile.openAPI.bytes))
            func limit(_ path: String) throws -> Int {
                let steps = ("components/schemas/" + path).split(separator: "/").map(String.init)
                return try #require(steps.reduce(document as Any?) { ($0 as? [String: Any])?[$1] } as? Int)
            }
            let (request, line) = ("ReservationRequest/properties", "Line/properties")
            let text = { String(repeating: "x", count: $0) }
            let cases: [(String, (Int, Buyer) async throws -> TestService.Answer)] = [
                ("IdempotencyKey/maxLength", { try await service.hold(Self.poster, as: $1, key: text($0)) }),
                ("\(request)/ttl/maximum", { try await service.hold(Self.poster, as: $1, ttl: $0) }),
                ("\(request)/ttl/minimum", { try await service.hold(Self.poster, as: $1, ttl: $0) }),
                (
                    "\(request)/lines/maxItems",
                    { try await service.hold(Array(repeating: Self.poster, count: $0).joined(separator: ","), as: $1) }
                ),
                (
                    "\(line)/quantity/maximum",
                    { try await service.hold("{\"item\":\"poster\",\"quantity\":\($0)}", as: $1) }
                ),
                ("\(line)/item/maxLength", { try await service.hold("{\"item\":\"\(text($0))\"}", as: $1) }),
                ("\(line)/seat/maxLength", { try await service.seat(text($0), as: $1) }),
            ]
            for (path, ask) in cases {
                let edge = try limit(path)
                #expect([201, 404, 409].contains(try await ask(edge, Buyer()).status), "\(path)")
                #expect(try await ask(edge + (path.hasSuffix("minimum") ? -1 : 1), Buyer()).status == 422, "\(path)")
            }
        }
    }
}

/// Keeps the routes of the requests that were logged.
private struct RouteLog: LogHandler {
    final class Routes: Sendable { let all = Mutex<[String]>([]) }

    let routes = Routes()
    var metadata = Logger.Metadata()
    var logLevel = Logger.Level.debug

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        if let route = event.metadata?["route"] { routes.all.withLock { $0.append("\(route)") } }
    }
}
