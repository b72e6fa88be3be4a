import CoreMetrics
import Foundation
import RedislockKit
import ReservationServiceKit
import Reservations
import Testing

@Suite("Parts of the service", .timeLimit(.minutes(5)))
struct PartTests {
    @Test("The rate limiter refills a caller's tokens over time, and a new caller starts with a full burst")
    func rateLimiter() throws {
        let limiter = RateLimiter(perSecond: 2, burst: 2)
        let start = ContinuousClock.now
        #expect(limiter.admit("ann", at: start) == nil)
        #expect(limiter.admit("ann", at: start) == nil)
        let wait = try #require(limiter.admit("ann", at: start))
        #expect(wait == .milliseconds(500))
        #expect(limiter.admit("ann", at: start + .milliseconds(400)) != nil)
        #expect(limiter.admit("ann", at: start + .milliseconds(600)) == nil)
        #expect(limiter.admit("ben", at: start) == nil)
        #expect(limiter.admit("ann", path: "/healthz", at: start) == nil)
    }

    @Test(
        "Accept-Language selects the most preferred supported language, and English by default",
        arguments: [
            (nil, ReservationError.Language.english), ("ko", .korean), ("en, ko;q=0.9", .english),
            ("fr, ko;q=0.1", .korean),
            ("ko;q=0", .english), ("*", .english), (";;,q=", .english),
        ] as [(String?, ReservationError.Language)])
    func languages(field: String?, language: ReservationError.Language) {
        #expect(ReservationError.Language(acceptLanguage: field) == language)
    }

    @Test("Metrics are written in the Prometheus format, with special characters in labels escaped")
    func metrics() {
        let registry = PrometheusRegistry()
        registry.makeCounter(label: "sold.total", dimensions: [("item", "a \"b\"\\\n")]).increment(by: 3)
        registry.makeTimer(label: "time", dimensions: [("op", "x")]).recordNanoseconds(20_000_000)
        registry.makeMeter(label: "level", dimensions: []).set(1.5)
        let lines = registry.text().split(separator: "\n").map(String.init)
        #expect(lines.contains("# TYPE sold_total counter"))
        #expect(lines.contains("sold_total{item=\"a \\\"b\\\"\\\\\\n\"} 3"))
        #expect(lines.contains("time_bucket{op=\"x\",le=\"0.01\"} 0"))
        #expect(lines.contains("time_bucket{op=\"x\",le=\"0.025\"} 1"))
        #expect(lines.contains("time_bucket{op=\"x\",le=\"+Inf\"} 1"))
        #expect(lines.contains("time_sum{op=\"x\"} 0.02"))
        #expect(lines.contains("level 1.5"))
        #expect(registry.total("sold_total") == 3)
    }

    @Test("Latency percentiles are computed from the measured values")
    func percentiles() {
        var latencies = Latencies()
        #expect(latencies.percentile(50) == nil)
        for milliseconds in (1...100).shuffled() { latencies.add(.milliseconds(milliseconds)) }
        #expect(latencies.percentile(50) == 50)
        #expect(latencies.percentile(99) == 99)
        #expect(latencies.percentile(100) == 100)
    }

    @Test("The store's clock is estimated from its responses, however far it is from the local clock")
    func storeClock() async throws {
        let start = Date(timeIntervalSince1970: 1_000_000)
        let observer = ShopObserver()
        var configuration = ReservationService.Configuration()
        configuration.observer = observer
        let service = try ReservationService(
            store: InMemoryReservationStore(now: { start }), configuration: configuration)
        await #expect(throws: ReservationError.self) {
            try await service.reserve([Line(.counted("x"))], for: "ann", key: "click")
        }
        // An hour is ample for this test, and the local clock is half a century ahead.
        #expect(abs(observer.clock.now.timeIntervalSince(start)) < 3_600)

        let clock = StoreClock()
        let noon = Date()
        // A response that took two seconds does not prove an offset of one second.
        clock.note(noon + 1, askedAt: noon, answeredAt: noon + 2)
        #expect(clock.now <= Date())
        clock.note(noon + 62, askedAt: noon, answeredAt: noon + 2)
        #expect(clock.now >= noon + 60)
    }

    @Test("An unreachable store gives the same exit status for a StoreError and a ReservationError")
    func unreachableStore() {
        #expect(Failure(StoreError(.unavailable, "gone")).status == .unreachable)
        #expect(Failure(StoreError(.unavailable, "gone", effect: .unknown)).status == .unreachable)
        #expect(Failure(ReservationError(.unavailable, "gone")).status == .unreachable)
        #expect(Failure(ReservationError(.outcomeUnknown, "gone")).status == .unreachable)
    }

    @Test("The JSON writer's output is valid, including escapes and non-finite numbers")
    func json() throws {
        let value = JSON.members([
            ("text", .string("\"\\\n\u{1}é")), ("none", nil), ("list", .array([.int(-1), .bool(true), .null])),
            ("number", .number(.infinity)),
        ])
        let read = try #require(try JSONSerialization.jsonObject(with: Data(value.text.utf8)) as? [String: Any])
        #expect(read["text"] as? String == "\"\\\n\u{1}é")
        #expect(read["none"] == nil)
        #expect((read["list"] as? [Any])?.count == 3)
        #expect(read["number"] is NSNull)
    }

    @Test("Only well-formed secrets identify a caller, and the holder id does not reveal the secret")
    func callers() throws {
        let secret = Caller.makeSecret()
        let caller = try #require(Caller(secret: secret))
        #expect(Caller(secret: secret) == caller)
        #expect(Caller(secret: Caller.makeSecret()) != caller)
        // The expected value is Python's SHA-256. Holder ids must not change between builds, or buyers lose their
        // reservations.
        let known = Caller(secret: "byr_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8")
        #expect(known?.holder == "b-8977a59b0f975b8deea5794ab0596cc9")
        #expect(!secret.contains(caller.holder.dropFirst(2)))
        for bad in [
            "", "byr_", "byr_AAAA", String(secret.dropLast(2)), "xyz" + secret, secret + "AAAA",
            "byr_" + String(repeating: "!", count: 43),
        ] {
            #expect(Caller(secret: bad) == nil, "\(bad)")
        }
    }
}
