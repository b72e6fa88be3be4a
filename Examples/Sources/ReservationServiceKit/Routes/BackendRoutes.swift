import HTTPTypes
import Hummingbird
import Reservations
import ServiceLifecycle

/// The routes with which a shop's own server reads about all its users. To act for one user, it calls the buyers'
/// routes.
struct BackendRoutes {
    let shop: Shop

    func add(to router: RouterGroup<ShopContext>) {
        router.get("/v1/backend/reservations") { request, context in
            try await ReservationSearch(shop: shop).page(request, of: user(request, context))
        }
        router.get("/v1/backend/reservations/{id}") { request, context -> Response in
            let id = try context.reservationID
            guard let user = try user(request, context) else {
                return .json(try await OrderDocuments(shop, for: nil).json(shop.service.orders.reservation(id)))
            }
            return .json(try await OrderDocuments(shop, for: user).json(shop.service.status(id, for: user.holder)))
        }
        router.get("/v1/backend/orders/{id}") { request, context -> Response in
            let id: ReservationID = try context.reservationID
            guard let user = try user(request, context) else {
                let order: Order = try await shop.service.acting(as: "backend", reason: "read").get(id)
                return .json(OrderDocuments(shop, for: nil).json(order))
            }
            return .json(try await OrderDocuments(shop, for: user).json(shop.service.orders.get(id, for: user.holder)))
        }
        router.get("/v1/backend/events") { request, _ in try await events(request) }
    }

    /// If the backend names a user, it must see only that user's orders.
    private func user(_ request: Request, _ context: ShopContext) throws -> Caller? {
        request.headers.contains(.onBehalfOf) ? try context.requireCaller() : nil
    }

    private func events(_ request: Request) async throws -> Response {
        let query = try Query(request, names: ["after", "limit", "wait"])
        let after = try query.text("after") ?? "0"
        let limit = try query.number("limit") ?? 100
        // Leave a quarter of the request's time limit for the last read.
        let wait = min(.seconds(try query.number("wait") ?? 0), shop.settings.limits.requestTime * 0.75)
        do {
            return answer(
                try await cancelWhenGracefulShutdown {
                    try await shop.service.feed.page(after: after, limit: limit, wait: wait)
                })
        } catch  where Task.isShuttingDownGracefully {
            return answer(try await shop.service.feed.page(after: after, limit: limit))
        }
    }

    private func answer(_ page: EventPage) -> Response {
        let events = page.events.map { event in
            JSON.object([
                ("cursor", .int(event.cursor)), ("bookmark", .string(event.bookmark)),
                ("kind", .string(event.kind.rawValue)),
                ("partialReturn", .bool(event.isPartialReturn)), ("exchange", .bool(event.isExchange)),
                ("actor", .string(event.actor)),
                ("at", .time(event.at)),
                ("orderId", .string("\(event.orderID)")),
                ("reservation", OrderDocuments(shop, for: nil).json(event.reservation, of: event.orderID)),
            ])
        }
        return .json(
            .object([("events", .array(events)), ("cursor", .int(page.cursor)), ("bookmark", .string(page.bookmark))]))
    }
}
