import Foundation
import RedisLocks
import ReservationServiceKit
import ServiceSupport
import Subprocess
import TestSupport
import Testing

@Suite("Validation and security of requests", .timeLimit(.minutes(5)))
struct RequestRulesTests {
    @Test(
        "A request without a key, with malformed JSON or with invalid values is refused, and the error points to the flaw"
    )
    func flaws() async throws {
        try await TestService.with { service in
            let buyer = Buyer()
            let line = "{\"lines\":[{\"item\":\"poster\"}]}"
            let noKey = try await service.send(.POST, "/v1/reservations", as: buyer, body: line)
            #expect(noKey.status == 400)
            #expect(noKey.code == "idempotency-key-missing")
            let noJSON = try await service.send(.POST, "/v1/reservations", as: buyer, key: "1", body: "seats, please")
            #expect(noJSON.status == 400)
            #expect(noJSON.code == "malformed-body")
            let form = try await service.send(
                .POST, "/v1/reservations", as: buyer, key: "1", body: line, headers: [("Content-Type", "text/plain")])
            #expect(form.status == 415)
            for (body, pointer) in [
                ("{\"lines\":[{\"seat\":\"A1\"}]}", "/lines/0/item"), ("{\"lines\":[]}", "/lines"),
                ("{\"lines\":[{\"item\":\"poster\",\"quantity\":\"two\"}]}", "/lines/0/quantity"),
                ("{\"lines\":[{\"item\":\"poster\",\"quantity\":0}]}", "/lines/0/quantity"),
                ("{\"lines\":[{\"item\":\"x\",\"seat\":\"A1\",\"night\":\"2027-05-01\"}]}", "/lines/0"),
                ("{\"lines\":[{\"item\":\"poster\",\"quantity\":1.5}]}", "/lines/0/quantity"),
                ("{\"lines\":[{\"item\":\"poster\",\"qty\":3}]}", "/lines/0/qty"),
                ("{\"lines\":[{\"item\":\"concert\"}]}", "/lines/0"),
                ("{\"lines\":[{\"item\":\"poster\",\"seat\":\"A1\"}]}", "/lines/0"),
                ("{\"lines\":[{\"item\":\"harbour-room\",\"night\":\"tomorrow\"}]}", "/lines/0"),
                ("{\"lines\":[{\"item\":\"poster\"}],\"ttl\":0}", "/ttl"),
                ("{\"lines\":[{\"item\":\"poster\"}],\"ttl\":1.5}", "/ttl"),
                ("{\"lines\":[{\"item\":\"poster\"}],\"tll\":5}", "/tll"),
            ] {
                let answer = try await service.send(.POST, "/v1/reservations", as: buyer, key: "1", body: body)
                #expect(answer.status == 422)
                #expect(answer.code == "invalid-request")
                let errors = answer.json["errors"] as? [[String: Any]] ?? []
                #expect(errors.first?["pointer"] as? String == pointer, "\(body): \(answer.text)")
            }
            for ttl in [0, 1, 7_200, 86_401, .max - 1_023] {
                let body = #"{"lines":[{"item":"poster"}],"ttl":\#(ttl)}"#
                let answer = try await service.backend(.POST, "/v1/reservations", for: "ann", key: "1", body: body)
                #expect(answer.status == 422 && answer.text.contains("from 2 s (`minimumHold`) to 1 h (`maximumHold`)"))
            }
            let held = try await service.hold("{\"item\":\"poster\"}", as: buyer)
            let extended = try await service.send(
                .POST, "/v1/reservations/\(try #require(held.id))/extend", as: buyer, body: "{\"tll\":5}")
            #expect(extended.status == 422 && extended.text.contains("/tll"), "\(extended.text)")
            let many = (1...51).map { "{\"item\":\"concert\",\"seat\":\"A\($0)\"}" }.joined(separator: ",")
            let tooMany = try await service.hold(many, as: buyer)
            #expect(tooMany.status == 422)
            let wrongMethod = try await service.send(.PATCH, "/v1/items/poster")
            #expect(wrongMethod.status == 405 && wrongMethod.code == "method-not-allowed")
            #expect(wrongMethod.header("Content-Type") == "application/problem+json")
            #expect(wrongMethod.header("Allow") == "GET, HEAD")
            let unknown = try await service.hold("{\"item\":\"unicorn\"}", as: buyer)
            #expect(unknown.status == 404)
            #expect(unknown.code == "unknown-bucket")
        }
    }

    @Test("Problem details use the language that Accept-Language asks for")
    func languages() async throws {
        try await TestService.with { service in
            for (field, language, word) in [
                ("ko-KR,ko;q=0.9,en;q=0.5", "ko", "예약"), ("en-GB", "en", "no such reservation"),
                ("de, fr;q=0.8", "en", "no such reservation"), ("en;q=0.2, ko;q=0.7", "ko", "예약"),
            ] {
                let answer = try await service.send(
                    .GET, "/v1/reservations/\(UUID().uuidString)", as: Buyer(), headers: [("Accept-Language", field)])
                #expect(answer.header("Content-Language") == language)
                #expect((answer.json["detail"] as? String ?? "").contains(word))
                #expect(answer.json["type"] as? String == "/problems/not-found")
            }
        }
    }

    @Test("The rate limit applies to each caller separately")
    func rateLimit() async throws {
        try await TestService.with { settings in
            settings.limits.requestsPerSecond = 0.1
            settings.limits.burst = 3
        } _: { service in
            let hasty = Buyer()
            for _ in 0..<3 { #expect(try await service.send(.GET, "/v1/items/poster", as: hasty).status == 200) }
            let refused = try await service.send(.GET, "/v1/items/poster", as: hasty)
            #expect(refused.status == 429)
            #expect(refused.code == "rate-limited")
            #expect((1...10).contains(try #require(refused.header("Retry-After").flatMap { Int($0) })))
            #expect(try await service.send(.GET, "/v1/items/poster", as: Buyer()).status == 200)
            for _ in 0..<5 { #expect(try await service.send(.GET, "/healthz").status == 200) }
            // The page's files are exempt, so that repeated reloads never leave a page without its script.
            for path in ["/", "/shop.js", "/style.css"] {
                #expect(try await service.send(.GET, path, as: hasty).status == 200)
            }
        }
    }

    @Test("Too large a body and too long a header are refused")
    func sizes() async throws {
        try await TestService.with { service in
            let large = String(repeating: " ", count: 20_000) + "{\"lines\":[{\"item\":\"poster\"}]}"
            let answer = try await service.send(.POST, "/v1/reservations", as: Buyer(), key: "1", body: large)
            #expect(answer.status == 413)
            #expect(answer.code == "body-too-large")
            let long = try await service.send(
                .GET, "/v1/items", headers: [("X-Long", String(repeating: "x", count: 20_000))])
            #expect((400..<500).contains(long.status))
        }
    }

    @Test("A request that exceeds its time limit has no effect, and can be retried")
    func timeLimitInRealTime() async throws {
        try await TestService.with { settings in
            settings.limits.requestTime = .milliseconds(300)
        } _: { service in
            // Hold the seat's lock, so that the request has to wait.
            let lease = try await service.shop.locks.acquire("rsv:concert/seat/G1")
            let buyer = Buyer()
            let answer = try await service.seat("G1", as: buyer, key: "patient")
            #expect(answer.status == 503)
            #expect(["cancelled", "timed-out"].contains(answer.code))
            try await lease.release()
            try await waitUntil("the same request is granted") {
                try await service.seat("G1", as: buyer, key: "patient").status == 201
            }
        }
    }

    @Test("Cross-site requests are refused, so another site cannot act for a buyer")
    func otherSites() async throws {
        try await TestService.with { service in
            let shop = ("Origin", "https://shop.example")
            for headers in [
                [("Origin", "https://evil.example")], [("Sec-Fetch-Site", "cross-site")],
                [shop, ("Sec-Fetch-Site", "same-site")],
            ] {
                let answer = try await service.hold("{\"item\":\"poster\"}", as: Buyer(), headers: headers)
                #expect(answer.status == 403)
                #expect(answer.code == "cross-origin")
            }
            let own = ("Origin", service.running.url)
            #expect(try await service.hold("{\"item\":\"poster\"}", as: Buyer(), headers: [own]).status == 201)
            // A proxy may rewrite Host, so that it no longer matches the browser's Origin.
            let proxied = [shop, ("Sec-Fetch-Site", "same-origin")]
            #expect(try await service.hold("{\"item\":\"poster\"}", as: Buyer(), headers: proxied).status == 201)
        }
    }

    @Test("Behind a proxy, anonymous callers with different addresses have separate rate limits")
    func newcomersBehindProxy() async throws {
        try await TestService.with { settings in
            settings.isBehindTLS = true
            (settings.limits.requestsPerSecond, settings.limits.burst) = (0.1, 3)
        } _: { service in
            for number in 1...5 {
                let address = ("X-Forwarded-For", "1.2.3.4, 10.0.0.\(number)")
                let page = try await service.send(.GET, "/", headers: [address])
                #expect(page.status == 200)
            }
        }
    }

    @Test("HEAD is answered as GET is, without a body", arguments: ["/", "/healthz", "/v1/items/poster", "/nowhere"])
    func head(path: String) async throws {
        try await TestService.with { service in
            let head = try await service.send(.HEAD, path)
            #expect(head.status == (try await service.send(.GET, path)).status)
            #expect(head.bytes.isEmpty)
        }
    }

    @Test("The page sets an HttpOnly identity cookie, and a made-up cookie gets 401")
    func identities() async throws {
        try await TestService.with { service in
            let page = try await service.send(.GET, "/")
            #expect(page.status == 200)
            let cookie = try #require(page.header("Set-Cookie"))
            #expect(cookie.contains("HttpOnly") && cookie.contains("SameSite=Lax"))
            let pair = String(cookie.prefix { $0 != ";" })
            let held = try await service.send(
                .POST, "/v1/reservations", key: "1", body: "{\"lines\":[{\"item\":\"poster\"}]}",
                headers: [("Cookie", "other=1; buyer=of-a-parent-domain; \(pair)")])
            #expect(held.status == 201)
            let again = try await service.send(.GET, "/", headers: [("Cookie", pair)])
            // Each visit renews the cookie for a month.
            #expect(again.header("Set-Cookie") == cookie)
            for invented in ["buyer=byr_1", "buyer=guest", "buyer="] {
                let answer = try await service.send(
                    .POST, "/v1/reservations", key: "1", body: "{\"lines\":[{\"item\":\"poster\"}]}",
                    headers: [("Cookie", invented)])
                #expect(answer.status == 401)
            }
        }
    }

    @Test(
        "Behind TLS, a cookie planted by another site of the same domain cannot set the buyer's identity",
        arguments: ["", "\u{2000}__Host-", "x=1\u{37E}__Host-"])
    func foreignIdentity(disguise: String) async throws {
        try await TestService.with { settings in
            settings.isBehindTLS = true
        } _: { service in
            let cookie = try #require(try await service.send(.GET, "/").header("Set-Cookie"))
            // Browsers drop a `__Host-` cookie that breaks any of these rules.
            #expect(cookie.hasPrefix("__Host-") && cookie.contains("; Secure") && cookie.contains("; Path=/;"))
            #expect(!cookie.contains("Domain"))
            let own = String(cookie.prefix { $0 != ";" })
            let stranger = Buyer()
            let held = try await service.send(
                .POST, "/v1/reservations", key: "1", body: "{\"lines\":[{\"item\":\"poster\"}]}",
                headers: [("Cookie", "\(disguise)buyer=\(stranger.token); \(own)")])
            #expect(held.status == 201)
            let path = "/v1/reservations/\(try #require(held.id))"
            #expect(try await service.send(.GET, path, as: stranger).status == 404)
            #expect(try await service.send(.GET, path, headers: [("Cookie", own)]).status == 200)
            let planted = [("Cookie", "\(disguise)buyer=\(stranger.token)")]
            #expect(try await service.send(.GET, path, headers: planted).status == 401)
        }
    }

    @Test("A client that sends Expect: 100-continue gets one 100 Continue for each request")
    func invitation() async throws {
        try await TestService.with { service in
            let script = """
                import socket, sys
                client = socket.create_connection(("127.0.0.1", int(sys.argv[1])), timeout=60)
                stream = client.makefile("rb")
                def answer():
                    status, length = stream.readline(), 0
                    while (line := stream.readline().strip().lower()):
                        if line.startswith(b"content-length:"): length = int(line.split()[1])
                    stream.read(length)
                    return status
                for _ in range(2):
                    client.sendall(b"POST /v1/reservations HTTP/1.1\\r\\nHost: x\\r\\nExpect: 100-continue\\r\\n"
                        b"Authorization: Bearer " + sys.argv[2].encode() + b"\\r\\nIdempotency-Key: a\\r\\n"
                        b"Content-Type: application/json\\r\\nContent-Length: 29\\r\\n\\r\\n")
                    assert answer() == b"HTTP/1.1 100 Continue\\r\\n"
                    client.sendall(b'{"lines":[{"item":"poster"}]}')
                    assert answer().startswith(b"HTTP/1.1 201 ")
                """
            let port = try #require(service.running.url.split(separator: ":").last)
            let result = try await Subprocess.run(
                .name("python3"), arguments: ["-c", script, "\(port)", Buyer().token],
                output: .discarded, error: .string(limit: 4_096))
            #expect(result.terminationStatus == .exited(0), "\(result.standardError)")
        }
    }
}
