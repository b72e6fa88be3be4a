import Foundation
import RedislockKit
import ReservationServiceKit
import Reservations
import ServiceSupport
import Subprocess
import TestSupport
import Testing

@Suite("Operating the service", .timeLimit(.minutes(5)))
struct OperatingTests {
    @Test("The operator's routes are disabled if the admin token is missing or empty", arguments: [nil, ""])
    func offByDefault(token: String?) async throws {
        try await TestService.with { settings in
            settings.adminToken = token
        } _: { service in
            for path in ["overview", "invariants", "rush", "items/poster/ledger"] {
                let answer = try await service.admin(.GET, "/v1/admin/\(path)")
                #expect(answer.status == 404)
                #expect(answer.code == "no-such-resource")
            }
        }
    }

    @Test("/metrics reports outcomes and requests in the Prometheus format")
    func metrics() async throws {
        try await TestService.with { service in
            #expect(try await service.hold("{\"item\":\"poster\"}", as: Buyer()).status == 201)
            let text = try await service.send(.GET, "/metrics").text
            #expect(text.contains("# TYPE reservations_outcomes_total counter"))
            #expect(
                text.contains("reservations_outcomes_total{operation=\"reserve\",outcome=\"held\",strategy=\"locked\"}")
            )
            #expect(text.contains("http_requests_total{method=\"POST\",route=\"/v1/reservations\",status=\"201\"}"))
            #expect(text.contains("# TYPE reservations_seconds histogram"))
            #expect(text.contains("le=\"+Inf\""))
            for line in text.split(separator: "\n") where !line.hasPrefix("#") {
                #expect(line.wholeMatch(of: /[a-zA-Z_:][a-zA-Z0-9_:]*(\{.*\})? -?[0-9.e+-]+/) != nil, "\(line)")
            }
        }
    }

    @Test("A caller who hangs up in the middle of a request is not counted as a failure of the service")
    func hangUp() async throws {
        try await TestService.with { service in
            let port = try #require(service.running.url.split(separator: ":").last)
            let script = #"""
                exec 3<>"/dev/tcp/127.0.0.1/$0"
                printf 'POST /v1/admin/rush HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\n' "$1" >&3
                printf 'Content-Length: 9\r\n\r\n{' >&3
                """#
            let caller = try await Subprocess.run(
                .name("bash"), arguments: ["-c", script, String(port), TestService.adminToken],
                output: .discarded, error: .discarded)
            #expect(caller.terminationStatus == .exited(0))
            let counted = "http_requests_total{method=\"POST\",route=\"/v1/admin/rush\",status=\"400\"}"
            try await waitUntil("the request is counted with status 400") {
                try await service.send(.GET, "/metrics").text.contains(counted)
            }
        }
    }

    @Test(
        "An invalid stock change is refused with a pointer to the invalid member",
        arguments: [
            ("{\"delta\":1.5,\"reason\":\"x\"}", "/delta"), ("{\"delta\":1,\"reason\":\"a\\nb\"}", "/reason"),
            ("{\"delta\":1,\"reason\":\"x\",\"nihgt\":\"2027-05-01\"}", "/nihgt"),
        ])
    func stockFlaws(body: String, pointer: String) async throws {
        try await TestService.with { service in
            let answer = try await service.admin(.POST, "/v1/admin/items/poster/stock", key: "1", body: body)
            #expect(answer.status == 422)
            let errors = answer.json["errors"] as? [[String: Any]] ?? []
            #expect(errors.first?["pointer"] as? String == pointer, "\(answer.text)")
        }
    }

    @Test("A stock change needs an idempotency key, and repeating it adds nothing")
    func repeatedStock() async throws {
        try await TestService.with { service in
            let path = "/v1/admin/items/poster/stock"
            let body = "{\"delta\":5,\"reason\":\"delivery\"}"
            let before = try await service.send(.GET, "/v1/items/poster").json["capacity"] as? Int
            let refused = try await service.admin(.POST, path, body: body)
            #expect(refused.status == 400)
            #expect(refused.code == "idempotency-key-missing")
            for _ in 1...2 {
                let answer = try await service.admin(.POST, path, key: "17", body: body)
                #expect(answer.status == 200)
                #expect(answer.json["capacity"] as? Int == before.map { $0 + 5 })
            }
        }
    }

    @Test(
        "The service is ready with a password file and a Redis user who is limited to the keys of its locks and lines")
    func narrowUser() async throws {
        var options = RedisTestServer.Options()
        options.users = ["shop on >secret ~rsv:* ~{rsv:* ~{redis-locks:*}:fence ~redis-locks:boot &* +@all"]
        try await RedisTestServer.with(options) { redis in
            try writeText("secret\n", to: redis.folder + "/password")
            let file = try PasswordFile(redis.folder + "/password")
            try await TestService.with(nodes: ["redis://shop@127.0.0.1:\(redis.port)"]) {
                $0.nodes.passwordFile = file
            } _: { service async throws in
                try await service.expectReadiness(200)
            }
        }
    }

    @Test("The configured timeouts also apply to the service's private lock server")
    func timeoutsOfPrivateServer() async throws {
        try await TestService.with {
            $0.nodes.nodeTimeout = .milliseconds(1_500)
            $0.nodes.connectTimeout = .seconds(30)
        } _: { service async throws in
            let nodes = service.shop.settings.nodes
            #expect(nodes.urls.count == 1)
            #expect(nodes.nodeTimeout == .milliseconds(1_500) && nodes.connectTimeout == .seconds(30))
        }
    }

    @Test("The service sells even if the fleet's maximum ttl is shorter than the service's default ttl")
    func shortTTLInRealTime() async throws {
        try await RedisTestServer.with { redis in
            try await TestService.with(nodes: [redis.url]) {
                ($0.strategy, $0.nodes.maximumTTL, $0.nodes.nodeTimeout) = (.locked, .seconds(4), .seconds(1))
            } _: { service async throws in
                let buyer = Buyer()
                try await waitUntil("the hold is granted") {
                    try await service.hold("{\"item\":\"poster\"}", as: buyer, key: "one").status == 201
                }
                #expect(try await service.send(.GET, "/readyz").status == 200)
            }
        }
    }

    @Test("Without its lock servers, the service stays alive, is not ready, and refuses locked items as retryable")
    func locksAway() async throws {
        try await RedisTestServer.with { redis in
            let url = redis.url
            try await TestService.with(nodes: [url]) { settings in
                settings.limits.requestTime = .seconds(10)
                settings.nodes.restartGuard = .unsafeOff
            } _: { service in
                try await service.expectReadiness(200)
                try await RedisTestServer.blocking { try redis.kill() }
                try await waitUntil("the service is not ready") {
                    try await service.send(.GET, "/readyz").status == 503
                }
                #expect(try await service.send(.GET, "/healthz").status == 200)
                let buyer = Buyer()
                let refused = try await service.hold("{\"item\":\"poster\"}", as: buyer, key: "patient")
                #expect(refused.status == 503)
                #expect(refused.json["retryable"] as? Bool == true)
                #expect(
                    try await service.hold("{\"item\":\"harbour-room\",\"night\":\"\(demoNight(1))\"}", as: buyer)
                        .status
                        == 201)
                try await RedisTestServer.blocking { try redis.restart() }
                try await waitUntil("the same request is granted") {
                    try await service.hold("{\"item\":\"poster\"}", as: buyer, key: "patient").status == 201
                }
            }
        }
    }

    @Test("The service is ready, and sells locked items, while its server pauses after a restart")
    func pause() async throws {
        try await RedisTestServer.with { redis in
            try await TestService.with(nodes: [redis.url]) { settings in
                settings.lockTime = .seconds(50)
                settings.nodes.nodeTimeout = .seconds(16)
            } _: { service in
                try await service.expectReadiness(200)
                try await RedisTestServer.blocking { try redis.restartEmpty() }
                try await waitUntil("the pause has begun") {
                    try redis.command("HEXISTS", "redis-locks:boot", "reclaim") == "1"
                }
                let end = try #require(Int64(try redis.command("HGET", "redis-locks:boot", "pause_end")))
                try await service.expectReadiness(200)
                #expect(try await service.hold("{\"item\":\"poster\"}", as: Buyer()).status == 201)
                let now = try #require(Int64(try redis.info("server")["server_time_usec"] ?? "")) / 1000
                #expect(now < end)
            }
        }
    }

    @Test(
        "Holds that were answered before or during a shutdown still exist after a restart",
        arguments: StoreKind.allCases)
    func gracefulShutdown(kind: StoreKind) async throws {
        let folder = try makeTemporaryDirectory("service")
        defer { removeRecursively(folder) }
        let store = kind == .sqlite ? "sqlite:\(folder)/r.sqlite" : try await TestService.makeDatabase()
        let buyers = (0..<20).map { _ in Buyer() }
        let requests = Requests()
        try await TestService.with(store: store) { service in
            for buyer in buyers {
                await requests.add(buyer) { try? await service.hold("{\"item\":\"poster\"}", as: buyer).id }
            }
            // Shut down once the first request is answered, while the others are still in flight.
            _ = await requests.first?.value
        }
        let answered = await requests.answered
        #expect(!answered.isEmpty)
        try await TestService.with(store: store) { service in
            for (id, buyer) in answered {
                let found = try await service.send(.GET, "/v1/reservations/\(id)", as: buyer)
                #expect(found.state == "held")
            }
            let report = try await service.admin(.GET, "/v1/admin/invariants")
            #expect(report.json["clean"] as? Bool == true)
        }
    }

    /// Runs the drill with a holder that prints its arguments and fails, and returns the drill's error message.
    private func failingDrill(_ shop: Shop) async throws -> String {
        let folder = try makeTemporaryDirectory("holder")
        defer { removeRecursively(folder) }
        let program = "\(folder)/holder"
        try "#!/bin/sh\necho \"$*: no connection is left\" >&2\nexit 1\n".write(
            toFile: program, atomically: true, encoding: .utf8)
        try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: program)
        let failure = await #expect(throws: RushFailure.self) {
            try await StaleFenceDrill(shop, item: "poster", program: program).run()
        }
        return try #require(failure?.description)
    }

    @Test("If the stale fence drill's holder fails, the error quotes its last output")
    func failingHolder() async throws {
        try await TestService.with { service in
            let description = try await failingDrill(service.shop)
            #expect(description.hasSuffix(": no connection is left"), "\(description)")
            // Any user can read a process's arguments, so they must not contain the store's URL.
            #expect(!description.contains(service.shop.settings.store), "\(description)")
        }
    }

    @Test(
        "The stale fence drill passes --durable to its holder exactly when the service's nodes are durable",
        arguments: [true, false])
    func durableNodes(areDurable: Bool) async throws {
        var options = RedisTestServer.Options()
        options.isPersistent = true
        try await RedisTestServer.with(options) { redis in
            try await TestService.with(nodes: [redis.url]) { settings in
                settings.nodes.durableNodes = areDurable ? Set(1...settings.nodes.urls.count) : []
            } _: { service in
                let description = try await failingDrill(service.shop)
                #expect(description.contains("--durable") == areDurable, "\(description)")
            }
        }
    }

    @Test(
        "A holder that was paused past its lease is refused by the row, and the refusal is counted",
        arguments: StoreKind.allCases)
    func staleFence(kind: StoreKind) async throws {
        try await TestService.with(kind) { service in
            let before = sharedRegistry.total("reservations_stale_fences_total")
            let report = try await StaleFenceDrill(service.shop, item: "poster", program: Program.path).run()
            #expect(report.refused >= 1)
            #expect(report.staleToken < report.winningToken)
            #expect(report.winningToken < report.secondToken)
            #expect(sharedRegistry.total("reservations_stale_fences_total") >= before + report.refused)
            let view = try await service.admin(.GET, "/v1/admin/overview")
            #expect(view.json["staleFencesRefused"] as? Int ?? 0 >= 1)
            #expect(try await service.send(.GET, "/v1/items/poster").json["held"] as? Int == 0)
        }
    }
}

/// Requests that are in flight while the service shuts down.
private actor Requests {
    private var tasks: [(Buyer, Task<String?, Never>)] = []

    var first: Task<String?, Never>? { tasks.first?.1 }

    func add(_ buyer: Buyer, _ ask: @escaping @Sendable () async -> String?) {
        tasks.append((buyer, Task { await ask() }))
    }

    /// The reservation id and the buyer of each request that was answered.
    var answered: [(String, Buyer)] {
        get async {
            var answered: [(String, Buyer)] = []
            for (buyer, task) in tasks {
                if let id = await task.value { answered.append((id, buyer)) }
            }
            return answered
        }
    }
}
