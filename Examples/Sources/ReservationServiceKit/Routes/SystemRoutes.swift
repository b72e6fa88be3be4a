import Foundation
import HTTPTypes
import Hummingbird
@_spi(ReservationService) import RedisLocks
import Reservations

/// The routes for monitoring and tools.
struct SystemRoutes {
    let shop: Shop
    private let lockProbe: SharedReading<Void>

    init(shop: Shop) {
        self.shop = shop
        // Each process locks its own name. The name has the service's prefix, because its Redis user may be allowed no other.
        let name: String = "\(shop.settings.prefix)/ready/\(UUID())"
        lockProbe = SharedReading(maximumReads: 1) {
            try await shop.locks.checkLockedStrategy(name: name, ttl: shop.settings.lockTTL, wait: .seconds(1))
        }
    }

    func add(to router: Router<ShopContext>) {
        router.get("/healthz") { _, _ in Response.json(.object([("status", .string("ok"))])) }
        router.get("/readyz") { _, _ in await ready() }
        router.get("/metrics") { _, _ in
            // If the store does not answer in time, omit its metrics, because that is when the others are needed most.
            _ = await check { _ = try await shop.lineWatch.lags() }
            return Response(
                status: .ok,
                headers: [.contentType: "text/plain; version=0.0.4; charset=utf-8", .cacheControl: "no-store"],
                body: ResponseBody(byteBuffer: ByteBuffer(string: shop.registry.text())))
        }
        router.get("/openapi.json") { _, _ in
            Response(
                status: .ok, headers: [.contentType: "application/json", .cacheControl: "no-cache"],
                body: ResponseBody(byteBuffer: ByteBuffer(bytes: PageFile.openAPI.bytes)))
        }
        router.get("/problems/{code}") { _, context in try problem(context) }
    }

    /// The store must answer, and Redis must accept writes if an open item cannot be sold without it.
    private func ready() async -> Response {
        async let canRead: Bool = check { _ = try await shop.store.states(of: [.counted("ready?")]) }
        // Both checks of Redis write, because a server that is full or lacks replicas still answers reads.
        async let canLock: Bool = check { try await lockProbe.fresh() }
        let strategies = Set(shop.catalogue.openItems.map { shop.offer.strategy(of: $0) })
        // A service that has just started cannot accept queued requests until its waiting lines are open.
        var lines = await shop.lineCheck.isClear && shop.line.isRunning
        if lines, strategies.contains(.queued) {
            lines = await check { try await shop.queue.touch([RequestName(caller: "ready?", key: "none")], in: 0) }
        }
        let store: Bool = await canRead
        let locks: Bool = await canLock
        // The owner of a line holds a lock, too.
        let needsLocks: Bool = strategies.contains(.queued) || strategies.contains(.locked) && !shop.settings.fallsBack
        let isReady: Bool = store && lines && (locks || !needsLocks)
        return .json(
            .object([
                ("ready", .bool(isReady)), ("store", .bool(store)), ("locks", .bool(locks)),
                ("lines", .bool(lines)),
            ]),
            status: isReady ? .ok : .serviceUnavailable)
    }

    /// Whether `body` succeeds within two seconds. A task group would wait for a body that ignores its cancellation.
    private func check(_ body: @escaping @Sendable () async throws -> Void) async -> Bool {
        let (results, result) = AsyncStream<Bool>.makeStream()
        let work = Task {
            do {
                try await body()
                result.yield(true)
            } catch {
                result.yield(false)
            }
        }
        let timer = Task {
            try await Task.sleep(for: .seconds(2))
            result.yield(false)
        }
        defer {
            work.cancel()
            timer.cancel()
        }
        return await results.first { _ in true } ?? false
    }

    /// Serves the URL in a problem's `type`.
    private func problem(_ context: ShopContext) throws -> Response {
        let code = try context.parameters.require("code")
        guard ProblemCodes.all.contains(code) else { throw Problem(.noSuchResource) }
        return .json(
            .object([
                ("type", .string("/problems/\(code)")), ("title", .string(Problem.title(of: code))),
                ("documentation", .string("/openapi.json")),
            ]))
    }
}

/// Every code that a problem of this service may have.
package enum ProblemCodes {
    package static let all: Set<String> =
        Set(Problem.Own.allCases.map(\.rawValue)).union([
            "out-of-stock", "seat-unavailable", "unknown-bucket", "busy", "unavailable", "outcome-unknown",
            "hold-expired",
            "already-confirmed", "already-cancelled", "already-returned", "not-confirmed", "extension-limit",
            "not-found", "idempotency-key-reused", "idempotency-in-progress", "hold-limit",
            "queue-full", "queue-limit", "withdrawn", "turn-missed", "buyer-limit", "item-closed", "already-changed",
            "holder-active", "item-not-open", "no-seats-together",
            "capacity-below-commitments", "invalid-request", "cancelled", "closed", "misconfigured", "failed",
        ])
}
