import Foundation
import ReservationServiceKit
import ServiceSupport
import TestSupport
import Testing

@Suite("Items and their live events", .timeLimit(.minutes(5)))
struct ItemTests {
    @Test(
        "A request with the current ETag gets 304, and a change of stock gives a new ETag",
        arguments: StoreKind.allCases)
    func tags(kind: StoreKind) async throws {
        try await TestService.with(kind) { service in
            let first = try await service.send(.GET, "/v1/items/concert/seats")
            let tag = try #require(first.header("ETag"))
            #expect((first.json["seats"] as? [Any])?.count == 96)
            let same = try await service.send(.GET, "/v1/items/concert/seats", headers: [("If-None-Match", tag)])
            #expect(same.status == 304)
            #expect(same.bytes.isEmpty)
            #expect(try await service.seat("A1", as: Buyer()).status == 201)
            let other = try await service.send(.GET, "/v1/items/concert/seats", headers: [("If-None-Match", tag)])
            #expect(other.status == 200)
            #expect(other.header("ETag") != tag)
            #expect(other.json["held"] as? Int == 1)
        }
    }

    @Test("Nights can be filtered by date, and a resource that an item does not have gets 404")
    func nights() async throws {
        try await TestService.with { service in
            let some = try await service.send(
                .GET, "/v1/items/harbour-room/nights?from=\(demoNight(3))&to=\(demoNight(5))")
            let nights = (some.json["nights"] as? [[String: Any]] ?? []).compactMap { $0["night"] as? String }
            #expect(nights == (3...5).map(demoNight))
            for query in ["from=2027-5-3", "to=tomorrow"] {
                let answer = try await service.send(.GET, "/v1/items/harbour-room/nights?\(query)")
                #expect(answer.status == 422, "an invalid date must not give an empty list: \(answer.text)")
            }
            for path in ["/v1/items/poster/seats", "/v1/items/concert/nights", "/v1/items/none", "/nothing"] {
                let answer = try await service.send(.GET, path)
                #expect(answer.status == 404)
                #expect(answer.code == "no-such-resource")
            }
        }
    }

    @Test(
        "A listener gets the full state and then changes, and one that reconnects gets the changes it missed",
        arguments: StoreKind.allCases)
    func liveEvents(kind: StoreKind) async throws {
        try await TestService.with(kind) { service in
            try await Listener.with(service, "concert") { first in
                let whole = try await first.next()
                #expect(whole.name == "state")
                #expect(whole.buckets.count == 96)
                #expect(try await service.seat("H1", as: Buyer()).status == 201)
                let change = try await first.next()
                #expect(change.name == "delta")
                #expect(change.buckets.map { $0["seat"] as? String } == ["H1"])
                #expect(change.version > whole.version)
                try await Listener.with(service, "concert", after: whole.version) { second in
                    let missed = try await second.next()
                    #expect(missed.name == "delta")
                    #expect(missed.version == change.version)
                    #expect(missed.buckets.map { $0["seat"] as? String } == ["H1"])
                }
                try await Listener.with(service, "concert", after: 1) { stranger in
                    let event = try await stranger.next()
                    #expect(event.name == "state")
                }
            }
        }
    }

    @Test("One event stream can carry several items, and counts as one listener")
    func severalItems() async throws {
        try await TestService.with { settings in
            // A short heartbeat lets the service notice quickly that a listener has gone.
            settings.limits.heartbeat = .seconds(1)
        } _: { service in
            try await Listener.with(service, "concert,poster", after: 1) { listener in
                let whole = [try await listener.next(), try await listener.next()]
                #expect(whole.map(\.name) == ["state", "state"])
                #expect(whole.map(\.item) == ["concert", "poster"])
                #expect(await service.shop.hub.count == 1)
                for (line, item) in [
                    ("\"item\":\"poster\"", "poster"), ("\"item\":\"concert\",\"seat\":\"H1\"", "concert"),
                ] {
                    #expect(try await service.hold("{\(line)}", as: Buyer()).status == 201)
                    let change = try await listener.next()
                    #expect(change.name == "delta")
                    #expect(change.item == item)
                }
                // Versions are per item. Resuming several items from one version could skip changes.
                let version = try #require(whole.map(\.version).max())
                try await Listener.with(service, "concert,poster", after: version) { second in
                    let again = [try await second.next(), try await second.next()]
                    #expect(again.map(\.name) == ["state", "state"])
                }
            }
            try await waitUntil("all streams are closed") { await service.shop.hub.count == 0 }
            #expect(try await service.send(.GET, "/v1/items/concert,none/events").status == 404)
            #expect(try await service.send(.GET, "/v1/items/,/events").status == 404)
        }
    }

    @Test("A listener beyond the limit of streams gets 503 with Retry-After")
    func tooManyListeners() async throws {
        try await TestService.with { settings in
            settings.limits.streams = 1
        } _: { service in
            try await Listener.with(service, "poster") { listener in
                _ = try await listener.next()
                let refused = try await service.send(.GET, "/v1/items/poster/events")
                #expect(refused.status == 503)
                #expect(refused.code == "too-many-streams")
                #expect(refused.header("Retry-After") != nil)
            }
        }
    }
}

/// Reads server-sent events.
final class Listener {
    struct Event {
        let name: String
        let item: String?
        let version: Int64
        let buckets: [[String: Any]]
    }

    private var parts: any AsyncIteratorProtocol<String, any Error>
    private var text = ""

    private init(_ parts: some AsyncSequence<String, any Error>) { self.parts = parts.makeAsyncIterator() }

    static func with(
        _ service: TestService, _ item: String, after version: Int64? = nil, _ use: (Listener) async throws -> Void
    ) async throws {
        let headers = version.map { [("Last-Event-ID", "\($0)")] } ?? []
        try await use(Listener(try service.events("/v1/items/\(item)/events", headers: headers)))
    }

    func next() async throws -> Event {
        while true {
            if let end = text.range(of: "\n\n") {
                let block = text[..<end.lowerBound]
                text = String(text[end.upperBound...])
                if let event = Self.event(block) { return event }
                continue
            }
            text += try #require(try await parts.next(), "the stream has ended")
        }
    }

    private static func event(_ block: Substring) -> Event? {
        var fields: [String: String] = [:]
        for line in block.split(separator: "\n") {
            guard let colon = line.range(of: ": ") else { continue }
            fields[String(line[..<colon.lowerBound])] = String(line[colon.upperBound...])
        }
        guard let name = fields["event"], let id = fields["id"].flatMap({ Int64($0) }), let data = fields["data"],
            let json = (try? JSONSerialization.jsonObject(with: Data(data.utf8))) as? [String: Any]
        else { return nil }
        return Event(
            name: name, item: json["item"] as? String, version: id,
            buckets: json["buckets"] as? [[String: Any]] ?? [])
    }
}
