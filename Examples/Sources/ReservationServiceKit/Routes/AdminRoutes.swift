import HTTPTypes
import Hummingbird
import Reservations

/// The routes with which an operator manages the stock and the service.
struct AdminRoutes {
    let shop: Shop
    private static let longestPage = 10_000

    func add(to router: RouterGroup<ShopContext>) {
        router.get("/v1/admin/overview") { request, context in
            Response.json(try await OperatorView(shop: shop).json(of: chosenItems(request), in: context.language))
        }
        router.get("/v1/admin/items") { request, context in
            Response.tagged(shop.offer.documents.document(for: .operator, in: context.language), for: request)
        }
        router.post("/v1/admin/items/{id}/stock") { request, context in
            try await stock(request, context)
        }
        router.post("/v1/admin/items/{id}/close") { request, context in try await set(closed: true, request, context) }
        router.post("/v1/admin/items/{id}/reopen") { request, context in
            try await set(closed: false, request, context)
        }
        router.get("/v1/admin/items/{id}/ledger") { request, context in
            try await ledger(request, context)
        }
        router.get("/v1/admin/invariants") { _, _ in
            let (report, time) = try await shop.auditor.fresh()
            return Response.json(OperatorView.json(report, at: time))
        }
        router.post("/v1/admin/rush") { request, context in
            try await startRush(request, context)
        }
        router.get("/v1/admin/rush") { _, _ in
            Response.json(await shop.rushDesk.json())
        }
    }

    /// Returns `nil` for all items. Unknown ids are left out, so `?item=` selects none.
    private func chosenItems(_ request: Request) throws -> [Catalogue.Item]? {
        guard request.uri.queryParameters.has("item") else { return nil }
        let ids = try Query(request, names: ["item"]).all("item")
        guard ids.count <= 100 else { throw Problem.invalid("?item", "Name at most 100 items.") }
        return ids.compactMap(shop.catalogue.item)
    }

    private func set(closed: Bool, _ request: Request, _ context: ShopContext) async throws -> Response {
        let id = try await shop.item(context.text("id")).id
        let actor = try await request.decoded(ReasonRequest.self, upTo: shop.settings.limits.bodyBytes).reason.actor
        if closed {
            try await shop.service.inventory.close(id, actor: actor)
        } else {
            try await shop.service.inventory.reopen(id, actor: actor)
        }
        // Refresh so that the operator's next request shows the change. The change is committed even if this fails.
        try? await shop.catalogueWatch.refresh()
        return .json(.object([("id", .string(id)), ("closed", .bool(closed))]))
    }

    private func stock(_ request: Request, _ context: ShopContext) async throws -> Response {
        let sent = try request.requiredKey
        let item = try await shop.item(context.text("id"))
        let body = try await request.decoded(StockRequest.self, upTo: shop.settings.limits.bodyBytes)
        let reason = try Reason(body.reason, upTo: 64)
        let bucket: Bucket =
            switch (body.seat, body.night) {
            case (let seat?, nil): .seat(item.id, seat)
            case (nil, let night?): .night(item.id, night)
            case (nil, nil): .counted(item.id)
            default: throw Problem.invalid("/seat", "A change of stock can have a seat or a night, but not both.")
            }
        guard bucket.kind == item.kind else {
            throw Problem.invalid(
                "/seat",
                "\"\(item.id)\" is an item of the kind \"\(item.kind.rawValue)\". Send \"seat\" for a seat, "
                    + "\"night\" for a night, and neither for counted stock.")
        }
        let (actor, caller) = (reason.actor, "operator")
        let key = try await sent.text(for: .restock(bucket, callers: [actor, caller]), in: shop)
        let state = try await shop.service.restock(bucket, by: body.delta, actor: actor, key: key)
        return .json(
            .members(
                bucket.members + [
                    ("capacity", .int(state.capacity)), ("held", .int(state.held)), ("sold", .int(state.sold)),
                    ("available", .int(state.available)), ("version", .int(state.version)),
                ]))
    }

    private func ledger(_ request: Request, _ context: ShopContext) async throws -> Response {
        let id = try await shop.item(context.text("id")).id
        let after = try number("after", of: request) ?? 0
        let asked = Int(clamping: try number("limit", of: request) ?? 100)
        let limit = min(max(asked, 1), Self.longestPage)
        let entries = try await shop.service.ledger(ofItem: id, after: after, limit: limit)
        var hasMore = false
        if entries.count == limit, let last = entries.last {
            hasMore = try await !shop.service.ledger(ofItem: id, after: last.sequence, limit: 1).isEmpty
        }
        let rows = entries.map { entry in
            JSON.members(
                [("sequence", .int(entry.sequence)), ("kind", .string(entry.kind.rawValue))] + entry.bucket.members + [
                    ("reservation", entry.reservation.map { .string("\($0)") }),
                    ("capacityDelta", .int(entry.capacityDelta)), ("heldDelta", .int(entry.heldDelta)),
                    ("soldDelta", .int(entry.soldDelta)), ("fence", .int(entry.fence)),
                    ("actor", .string(entry.actor)), ("at", .time(entry.at)),
                ])
        }
        return .json(
            .members([
                ("entries", .array(rows)), ("next", entries.last.map { .int($0.sequence) }), ("more", .bool(hasMore)),
            ]))
    }

    private func number(_ name: String, of request: Request) throws -> Int64? {
        guard let text = request.uri.queryParameters[Substring(name)] else { return nil }
        guard let number = Int64(text), number >= 0 else {
            throw Problem.invalid("?\(name)", "\(name) must be a whole number that is not negative.")
        }
        return number
    }

    private func startRush(_ request: Request, _ context: ShopContext) async throws -> Response {
        let body = try await request.decoded(RushRequest.self, upTo: shop.settings.limits.bodyBytes)
        // Refresh first, because virtual buyers must not get real stock, even if it was imported a moment ago.
        try await shop.catalogueWatch.refresh()
        guard let item = shop.catalogue.item(body.item), item.isDemo, !item.isClosed, item.kind == .counted else {
            throw Problem.invalid("/item", "A load test needs an open, counted item of the demonstration.")
        }
        guard shop.settings.buyersConfirm != false else {
            throw Problem.invalid(
                "/item", "A load test needs buyers who can confirm. Start the service without --backend-confirms.")
        }
        for (name, value, range) in [
            ("units", body.units, 1...100_000), ("buyers", body.buyers, 1...50_000), ("seconds", body.seconds, 1...120),
        ] where !range.contains(value) {
            throw Problem.invalid("/\(name)", "\(name) must be from \(range.lowerBound) to \(range.upperBound).")
        }
        var plan = shop.rushPlan(url: await shop.rushDesk.ownURL, item: item.id)
        (plan.units, plan.buyers, plan.seconds) = (body.units, body.buyers, Double(body.seconds))
        plan.adminToken = shop.settings.adminToken
        guard await shop.rushDesk.start(plan) else { throw Problem(.rushRunning, retryAfter: .seconds(5)) }
        return .json(await shop.rushDesk.json(), status: .accepted, headers: [.location: "/v1/admin/rush"])
    }
}
