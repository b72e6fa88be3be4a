import HTTPTypes
import Hummingbird
import Reservations

/// The routes with which a buyer, or the backend on a buyer's behalf, acts on an order as it is now. They take any of its ids.
struct OrderRoutes {
    let shop: Shop

    private var visitors: VisitorLimits { VisitorLimits(shop: shop) }
    private var bodyBytes: Int { shop.settings.limits.bodyBytes }

    func add(to router: Router<ShopContext>) {
        router.get("/v1/orders/{id}") { _, context -> Response in
            let caller: Caller = try context.requireCaller()
            return answer(try await shop.service.orders.get(context.reservationID, for: caller.holder), to: caller)
        }
        router.delete("/v1/orders/{id}") { request, context -> Response in
            let caller: Caller = try context.requireCaller()
            try await request.refuseParts(upTo: bodyBytes)
            return answer(try await shop.service.orders.cancel(context.reservationID, for: caller.holder), to: caller)
        }
        router.post("/v1/orders/{id}/extend") { request, context in try await extend(request, context) }
        router.post("/v1/orders/{id}/cart") { request, context in try await editCart(request, context) }
        router.post("/v1/orders/{id}/sale") { request, context in try await editSale(request, context) }
    }

    /// The route that does for the whole order what this request has asked for one reservation.
    static func counterpart(of request: Request) -> String {
        let path: [Substring] = request.uri.path.split(separator: "/")
        if path.contains("admin") { return "GET /v1/admin/orders/{id}" }
        if request.method == .delete { return "DELETE /v1/orders/{id}" }
        return switch path.last {
        case "change": "POST /v1/orders/{id}/cart"
        case "extend": "POST /v1/orders/{id}/extend"
        case "return", "partial-return", "exchange": "POST /v1/orders/{id}/sale"
        default: "GET /v1/orders/{id}"
        }
    }

    private func extend(_ request: Request, _ context: ShopContext) async throws -> Response {
        let caller: Caller = try context.requireCaller()
        if !caller.isBackend { try visitors.requireRightToHold() }
        let body = try await request.decoded(ExtensionRequest.self, upTo: bodyBytes, orEmpty: true)
        let ttl: Duration? = body.ttl.map { .seconds($0) }
        let key: String? = request.idempotencyKey?.text
        let order: Order = try await shop.service.orders.get(context.reservationID, for: caller.holder)
        // With the order's own id, the key counts once whichever id the request names.
        let hold: Reservation =
            try await caller.isBackend
            ? shop.service.extend(order.id, for: caller.holder, ttl: ttl, key: key)
            : visitors.extend(order.id, in: order, ttl: ttl, key: key, followsOrder: true)
        return answer(
            Order(
                id: order.id, placedAt: order.placedAt, paidAt: order.paidAt, current: hold, purchase: order.purchase),
            to: caller)
    }

    private func editCart(_ request: Request, _ context: ShopContext) async throws -> Response {
        let caller: Caller = try context.requireCaller()
        if !caller.isBackend { try visitors.requireRightToHold() }
        let id: ReservationID = try context.reservationID
        let key: String = try editKey(of: request, by: caller)
        let body = try await request.decoded(OrderEditRequest.self, upTo: bodyBytes)
        guard body.restocking == nil else {
            throw Problem.invalid("/restocking", "Only an edit of a sale can have \"restocking\". Send it without.")
        }
        let edit = try ListedEdit(body, by: caller, in: shop)
        return try await edit.answer {
            try await shop.service.orders.editCart(id, for: caller.holder, key: key) { cart in
                if !caller.isBackend, !body.add.isEmpty {
                    try visitors.requireRightToAdd(to: await shop.service.orders.get(id, for: caller.holder))
                }
                try await edit.apply(to: &cart)
            }
        }
    }

    private func editSale(_ request: Request, _ context: ShopContext) async throws -> Response {
        let caller: Caller = try context.requireCaller()
        if !caller.isBackend { try await visitors.requireRightToConfirm() }
        let id: ReservationID = try context.reservationID
        let key: String = try editKey(of: request, by: caller)
        let body = try await request.decoded(OrderEditRequest.self, upTo: bodyBytes)
        let restocks: Bool = body.restocking ?? true
        if !caller.isBackend, !body.add.isEmpty { throw Problem.exchangeLeftToBackend }
        if !caller.isBackend, !restocks { throw Problem.writeOffLeftToBackend }
        let edit = try ListedEdit(body, by: caller, in: shop)
        return try await edit.answer {
            try await shop.service.orders.editSale(id, for: caller.holder, key: key, restocking: restocks) { sale in
                try await edit.apply(to: &sale)
            }
        }
    }

    /// A visitor's keys are kept apart, or a click with the key `refund-1` would block the shop's own edit of the sale.
    private func editKey(of request: Request, by caller: Caller) throws -> String {
        let key: String = try request.requiredKey.text
        // The library refuses an invalid key.
        let isValid: Bool = (1...shop.settings.reservations.limits.textLength).contains(key.utf8.count)
        return caller.isBackend || !isValid ? key : "visitor-" + shortDigest(of: key)
    }

    private func answer(_ order: Order, to caller: Caller) -> Response {
        .json(OrderDocuments(shop, for: caller).json(order))
    }
}
