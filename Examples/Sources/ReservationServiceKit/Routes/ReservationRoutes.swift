import HTTPTypes
import Hummingbird
@_spi(ReservationService) import Reservations

/// The routes for a buyer, or for the backend on a buyer's behalf. Other buyers' reservations are reported as not
/// found.
struct ReservationRoutes {
    let shop: Shop

    private var visitors: VisitorLimits { VisitorLimits(shop: shop) }

    func add(to router: Router<ShopContext>) {
        router.post("/v1/sessions") { _, _ in session() }
        router.post("/v1/reservations") { request, context in try await create(request, context) }
        router.get("/v1/reservations") { request, context in
            try await ReservationSearch(shop: shop).page(request, of: context.requireCaller())
        }
        router.get("/v1/reservations/{id}") { request, context in
            try await one(request, context) { id, holder, _ in try await shop.service.status(id, for: holder) }
        }
        router.delete("/v1/reservations/{id}") { request, context in
            try await request.refuseParts(upTo: shop.settings.limits.bodyBytes)
            return try await one(request, context) { id, holder, key in
                try await shop.service.cancel(id, for: holder, key: key?.text)
            }
        }
        router.post("/v1/reservations/{id}/confirm") { request, context in
            try await request.refuseParts(upTo: shop.settings.limits.bodyBytes)
            try await requireRightToConfirm(context)
            return try await one(request, context) { id, holder, key in
                // Without a key, a second payment would look like a success.
                if key == nil, try context.requireCaller().isBackend { throw Problem(.idempotencyKeyMissing) }
                let key = try await key?.text(for: .confirm(id, holder: holder), in: shop)
                return try await shop.service.confirm(id, for: holder, key: key)
            }
        }
        router.post("/v1/reservations/{id}/payment") { request, context in try await applyPayment(request, context) }
        router.post("/v1/reservations/{id}/return") { request, context in
            try await request.refuseParts(upTo: shop.settings.limits.bodyBytes)
            try await requireRightToConfirm(context)
            return try await one(request, context) { id, holder, key in
                let key: String? = try await key?.text(for: .return(id, holder: holder), in: shop)
                return try await shop.service.giveBack(id, for: holder, key: key)
            }
        }
        router.post("/v1/reservations/{id}/change") { request, context in try await change(request, context) }
        router.post("/v1/reservations/{id}/partial-return") { request, context in
            try await returnPart(request, context)
        }
        router.post("/v1/reservations/{id}/exchange") { request, context in try await exchange(request, context) }
        router.post("/v1/reservations/{id}/extend") { request, context in
            let body = try await request.decoded(
                ExtensionRequest.self, upTo: shop.settings.limits.bodyBytes, orEmpty: true)
            let ttl = body.ttl.map { Duration.seconds($0) }
            return try await one(request, context) { id, holder, key in
                let key = try await key?.text(for: .extend(id, holder: holder), in: shop)
                guard try context.requireCaller().isBackend else {
                    try visitors.requireRightToHold()
                    let order: Order = try await shop.service.orders.get(id, for: holder)
                    return try await visitors.extend(id, in: order, ttl: ttl, key: key, followsOrder: false)
                }
                return try await shop.service.extend(id, for: holder, ttl: ttl, key: key, followsOrder: false)
            }
        }
    }

    /// Creates an identity for an API client. A browser gets one with the page.
    private func session() -> Response {
        let secret = Caller.makeSecret()
        return .json(
            .object([("token", .string(secret)), ("tokenType", .string("Bearer"))]), status: .created,
            headers: [.setCookie: Caller.setCookie(secret, isBehindTLS: shop.settings.isBehindTLS)])
    }

    private func create(_ request: Request, _ context: ShopContext) async throws -> Response {
        let caller = try context.requireCaller()
        let sent = try request.requiredKey
        let body = try await request.decoded(ReservationRequest.self, upTo: shop.settings.limits.bodyBytes)
        let lines = try body.lines.cart()
        let ttl = body.ttl.map { Duration.seconds($0) }
        let key = try await sent.text(for: .reserve(holder: caller.holder), in: shop)
        let name: RequestName = RequestName(caller: caller.holder, key: key)
        do {
            if !caller.isBackend { try visitors.checkNewHold(ttl: ttl) }
            _ = try await shop.cart(body.lines, ofVisitor: !caller.isBackend)
            if let best = body.best { try await checkHall(best.item, ofVisitor: !caller.isBackend) }
        } catch {
            // The catalogue or the settings may have changed since this request was accepted.
            guard try await wasAccepted(name) else { throw error }
        }
        if !shop.line.isRunning, shop.isQueued(lines), try await !wasAccepted(name) {
            throw Problem(.lineClosed, retryAfter: .seconds(1))
        }
        let submission = try await shop.backlog.admit(body.best?.item ?? lines.first?.bucket.item ?? "") {
            guard let best = body.best else {
                return try await shop.service.submit(lines, for: caller.holder, ttl: ttl, key: key)
            }
            return Submission.reserved(
                try await shop.service.reserve(best: best, for: caller.holder, ttl: ttl, key: key))
        }
        switch submission {
        case .queued(let ticket): return RequestRoutes(shop: shop).accepted(ticket)
        case .reserved(let reservation):
            return .json(
                try await OrderDocuments(shop, for: caller).json(written: reservation), status: .created,
                headers: [.location: "/v1/reservations/\(reservation.id)"])
        }
    }

    /// Every verdict has the status 200, so that no error can be mistaken for one.
    private func applyPayment(_ request: Request, _ context: ShopContext) async throws -> Response {
        let caller: Caller = try context.requireCaller()
        guard caller.isBackend else { throw Problem.leftToBackend }
        try await request.refuseParts(upTo: shop.settings.limits.bodyBytes)
        let id: ReservationID = try context.reservationID
        let payment: String = try await request.requiredKey.text(for: .confirm(id, holder: caller.holder), in: shop)
        let documents = OrderDocuments(shop, for: caller)
        let members: [(String, JSON)] =
            switch try await shop.service.applyPayment(payment, to: id, for: caller.holder) {
            case .sold(let sale): [("verdict", .string("sold")), ("sale", try await documents.json(written: sale))]
            case .returned: [("verdict", .string("returned"))]
            case .refused(let reason): [("verdict", .string("refused")), ("reason", .string(reason.rawValue))]
            case .alreadySold(let sale):
                [("verdict", .string("already-sold")), ("sale", try await documents.json(sale))]
            }
        return .json(.object(members))
    }

    private func change(_ request: Request, _ context: ShopContext) async throws -> Response {
        let isVisitor: Bool = try !context.requireCaller().isBackend
        if isVisitor { try visitors.requireRightToHold() }
        return try await one(request, context) { id, holder, _ in
            let key = try request.requiredKey.text
            let body = try await request.decoded(LinesRequest.self, upTo: shop.settings.limits.bodyBytes)
            let lines = try await shop.cart(body.lines, ofVisitor: isVisitor)
            if isVisitor { try await visitors.checkChange(of: id, to: lines, for: holder) }
            return try await shop.service.orders.change(id, to: lines, for: holder, key: key)
        }
    }

    private func returnPart(_ request: Request, _ context: ShopContext) async throws -> Response {
        try await requireRightToConfirm(context)
        return try await one(request, context) { id, holder, _ in
            let key = try request.requiredKey.text
            let body = try await request.decoded(LinesRequest.self, upTo: shop.settings.limits.bodyBytes)
            return try await shop.service.orders.giveBack(body.lines.cart(), of: id, for: holder, key: key)
        }
    }

    private func exchange(_ request: Request, _ context: ShopContext) async throws -> Response {
        guard try context.requireCaller().isBackend else { throw Problem.exchangeLeftToBackend }
        return try await one(request, context) { id, holder, _ in
            let key = try request.requiredKey.text
            let body = try await request.decoded(LinesRequest.self, upTo: shop.settings.limits.bodyBytes)
            return try await shop.service.orders.exchange(id, to: shop.cart(body.lines), for: holder, key: key)
        }
    }

    /// A request that a waiting line has refused does not count. The store knows its key, but the key may be used
    /// again.
    private func wasAccepted(_ name: RequestName) async throws -> Bool {
        do throws(StoreError) {
            guard try await shop.store.hasRequest(name) else { return false }
            switch try await shop.store.requests([name]).first??.state {
            case nil, .waiting, .decided(.held), .decided(.replayed): return true
            default: return false
            }
        } catch {
            throw ReservationError(reading: error)
        }
    }

    private func checkHall(_ id: String, ofVisitor isVisitor: Bool) async throws {
        let catalogue: Catalogue = await shop.catalogueWatch.catalogue(for: [id])
        guard catalogue.offers(id, toVisitor: isVisitor) else {
            throw ReservationError(.unknownBucket(.counted(id)), "\(id) is not on offer.")
        }
        guard catalogue.item(id)?.kind ?? .seat == .seat else {
            throw Problem.invalid("/best/item", "\"\(id)\" has no seats. Send \"lines\" instead of \"best\".")
        }
    }

    private func requireRightToConfirm(_ context: ShopContext) async throws {
        guard try !context.requireCaller().isBackend else { return }
        try await visitors.requireRightToConfirm()
    }

    private func one(
        _ request: Request, _ context: ShopContext,
        _ act: (ReservationID, String, IdempotencyKey?) async throws -> Reservation
    ) async throws -> Response {
        let caller = try context.requireCaller()
        let reservation = try await act(context.reservationID, caller.holder, request.idempotencyKey)
        let documents = OrderDocuments(shop, for: caller)
        return .json(
            try await [.get, .head].contains(request.method)
                ? documents.json(reservation) : documents.json(written: reservation))
    }
}
