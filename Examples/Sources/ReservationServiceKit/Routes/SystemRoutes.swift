import HTTPTypes
import Hummingbird
import RedisLocks
import Reservations

/// For monitoring and tools.
struct SystemRoutes {
    let shop: Shop

    func add(to router: Router<ShopContext>) {
        router.get("/healthz") { _, _ in Response.json(.object([("status", .string("ok"))])) }
        router.get("/readyz") { _, _ in await ready() }
        router.get("/metrics") { _, _ in
            // Without the store's part if it does not answer in time: then the other metrics are needed most.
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

    /// The store must answer, and so must the servers of every strategy in use. Without those the service lives, and sells other items.
    private func ready() async -> Response {
        let store = await check { _ = try await shop.store.states(of: [.counted("ready?")]) }
        let locks = await check {
            // Among the names of its locks: its Redis user may be allowed no others.
            let status = try await shop.locks.status(of: shop.settings.prefix + "ready?")
            let isConfirmed = status.nodes.compactMap(\.replication).allSatisfy {
                $0.replicas >= $0.neededConfirmations
            }
            guard status.isHeld != nil, isConfirmed else { throw Problem(.timedOut) }
        }
        let strategies = Set(shop.catalogue.openItems.map { shop.offer.strategy(of: $0) })
        // Before its lines are open, a service that has just begun can take no request for them.
        var lines = await shop.lineCheck.isClear && shop.line.isRunning
        if lines, strategies.contains(.queued) { lines = await check { _ = try await shop.queue.lastPosition(of: 0) } }
        // The owner of a line holds a lock, too.
        let isReady = store && lines && (locks || strategies.isDisjoint(with: [.locked, .queued]))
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

    /// Where the types of problems lead.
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
