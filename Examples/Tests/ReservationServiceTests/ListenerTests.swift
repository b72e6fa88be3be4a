import Foundation
import ReservationServiceKit
import ServiceSupport
import TestSupport
import Testing

@Suite("Listeners and connections", .timeLimit(.minutes(5)))
struct ListenerTests {
    @Test("An item's event stream sends heartbeats while nothing changes")
    func heartbeat() async throws {
        try await TestService.with { settings in
            settings.limits.heartbeat = .seconds(1)
        } _: { service in
            var text = ""
            for try await part in try service.events("/v1/items/poster/events") {
                text += part
                if text.contains("event: heartbeat\n") { break }
            }
            #expect(text.hasPrefix("retry: 2000\n\nevent: state\n"))
            #expect(text.hasSuffix("event: heartbeat\ndata: {}\n\n"))
        }
    }

    @Test("The event stream of a request in a waiting line sends heartbeats")
    func heartbeatInLine() async throws {
        try await RedisTestServer.with { redis in
            try await TestService.with(
                nodes: [redis.url],
                { settings in
                    settings.decidesInLines = false
                    settings.limits.heartbeat = .seconds(1)
                },
                { service in
                    try await service.stockDrop(1)
                    let buyer = Buyer()
                    #expect(try await service.hold("{\"item\":\"drop-queued\"}", as: buyer, key: "a").status == 202)
                    var text = ""
                    for try await part in try service.events("/v1/requests/a/events", as: buyer) {
                        text += part
                        // The two events may arrive in either order.
                        if text.contains("event: standing\n"), text.contains("event: heartbeat\n") { break }
                    }
                    #expect(text.contains("event: standing\n") && !text.contains("event: decided\n"), "\(text)")
                })
        }
    }

    @Test("Item streams and waiting line streams share one limit, and each caller has a limit of line streams")
    func sharedLimit() async throws {
        try await RedisTestServer.with { redis in
            try await TestService.with(
                nodes: [redis.url],
                { settings in
                    settings.decidesInLines = false
                    (settings.limits.streams, settings.limits.lineStreams) = (2, 1)
                    settings.limits.heartbeat = .seconds(86_400)
                },
                { service in
                    try await service.stockDrop(1)
                    let buyers = [Buyer(), Buyer()]
                    for buyer in buyers {
                        #expect(try await service.hold("{\"item\":\"drop-queued\"}", as: buyer, key: "a").status == 202)
                    }
                    let path = "/v1/requests/a/events"
                    var line = try service.events(path, as: buyers[0]).makeAsyncIterator()
                    #expect(try await line.next() != nil)
                    let refused = try await service.send(.GET, path, as: buyers[0])
                    #expect(refused.code == "too-many-streams")
                    var item = try service.events("/v1/items/poster/events").makeAsyncIterator()
                    #expect(try await item.next() != nil)
                    for other in [path, "/v1/items/poster/events"] {
                        let refused = try await service.send(.GET, other, as: buyers[1])
                        #expect(refused.code == "too-many-streams")
                    }
                    // Keep both streams open until here.
                    withExtendedLifetime((line, item)) {}
                })
        }
    }

    @Test("A listener that does not read is disconnected, and other listeners stay connected")
    func slowListener() async throws {
        try await TestService.with { settings in
            settings.limits.bufferedEvents = 1
            settings.limits.heartbeat = .seconds(86_400)
        } _: { service in
            let hub = service.shop.hub
            let slow = try await hub.listen(to: ["poster"], after: nil)
            var quick = try await hub.listen(to: ["poster"], after: nil).makeAsyncIterator()
            // Consume the initial state, which the slow listener leaves in its buffer.
            #expect(await quick.next() != nil)
            #expect(await hub.count == 2)
            let more = try await service.admin(
                .POST, "/v1/admin/items/poster/stock", key: "more", body: "{\"delta\":1,\"reason\":\"more\"}")
            #expect(more.status == 200)
            #expect(await quick.next() != nil)
            try await waitUntil("the slow listener is disconnected") { await hub.count == 1 }
            // The oldest event must be kept: a client resumes after its last event, and would miss any earlier gap.
            var left: [String] = []
            for await case .text(let text) in slow { left.append(text) }
            #expect(left.count == 1 && left.first?.hasPrefix("event: state\n") == true, "\(left)")
        }
    }

    @Test("At the connection limit, a new connection waits until another is closed")
    func connectionsInRealTime() async throws {
        try await TestService.with { settings in
            settings.limits.connections = 1
            // A short heartbeat lets the service notice quickly that a listener has gone.
            settings.limits.heartbeat = .seconds(1)
        } _: { service in
            do {
                var parts = try service.events("/v1/items/poster/events").makeAsyncIterator()
                #expect(try await parts.next() != nil)
                await #expect(throws: URLError.self) {
                    _ = try await service.send(.GET, "/healthz", within: .seconds(1))
                }
                #expect(try await parts.next() != nil)
            }
            try await waitUntil("there is room again") {
                (try? await service.send(.GET, "/healthz", within: .seconds(5)))?.status == 200
            }
        }
    }
}
