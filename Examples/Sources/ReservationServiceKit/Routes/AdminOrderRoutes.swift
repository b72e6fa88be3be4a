import Hummingbird
import Reservations

/// The routes with which an operator acts on any holder's reservations. The ledger records the reason.
struct AdminOrderRoutes {
    let shop: Shop

    func add(to router: RouterGroup<ShopContext>) {
        let bytes = shop.settings.limits.bodyBytes
        router.get("/v1/admin/reservations") { request, _ in try await ReservationSearch(shop: shop).page(request) }
        router.get("/v1/admin/export") { request, _ in try await ReservationSearch(shop: shop).export(request) }
        router.get("/v1/admin/reservations/{id}") { _, context in
            let found: Reservation = try await shop.service.orders.reservation(context.reservationID)
            return Response.json(try await OrderDocuments(shop, for: nil).json(found))
        }
        router.get("/v1/admin/orders/{id}") { _, context in
            let order: Order = try await shop.service.acting(as: "operator", reason: "read").get(context.reservationID)
            return Response.json(OrderDocuments(shop, for: nil).json(order))
        }
        router.post("/v1/admin/reservations/{id}/confirm") { request, context in
            let body = try await request.decoded(OperatorConfirmation.self, upTo: bytes)
            return try await answer(acting(body.reason).confirm(context.reservationID, reference: body.reference))
        }
        router.post("/v1/admin/reservations/{id}/cancel") { request, context in
            let body = try await request.decoded(ReasonRequest.self, upTo: bytes)
            return try await answer(acting(body.reason).cancel(context.reservationID))
        }
        router.post("/v1/admin/reservations/{id}/return") { request, context in
            let body = try await request.decoded(OperatorReturn.self, upTo: bytes)
            let (id, actions) = (try context.reservationID, acting(body.reason))
            guard let lines = body.lines else {
                return try await answer(actions.giveBack(id, key: request.idempotencyKey?.text))
            }
            return try await answer(actions.giveBack(lines.cart(), of: id, key: request.requiredKey.text))
        }
        router.post("/v1/admin/reservations/{id}/exchange") { request, context in
            let key = try request.requiredKey.text
            let body = try await request.decoded(OperatorExchange.self, upTo: bytes)
            return try await answer(
                acting(body.reason).exchange(context.reservationID, to: shop.cart(body.lines), key: key))
        }
        router.post("/v1/admin/holders/erase") { request, _ in
            try await erase(request.decoded(ErasureRequest.self, upTo: bytes).holder)
        }
    }

    private func erase(_ holder: String) async throws -> Response {
        do throws(ReservationError) {
            let erasure = try await shop.service.eraseHolder(holder)
            return .json(
                .object([("pseudonym", .string(erasure.pseudonym)), ("reservations", .int(erasure.reservations))]))
        } catch {
            guard error.code == .misconfigured, !error.isLoginOutage else { throw error }
            // The service's database user may usually only sell. Show the cause, because the operator, unlike a buyer,
            // can act on it.
            throw Problem(code: Problem.Own.forbidden.rawValue, status: .forbidden, isRetryable: false) { _ in
                "The service is not allowed to erase a holder. Run `reservation-service erase` as the owner of "
                    + "the tables. \(error.message)"
            }
        }
    }

    private func acting(_ reason: Reason) -> OperatorActions {
        shop.service.acting(as: "operator", reason: reason.text)
    }

    private func answer(_ reservation: Reservation) async throws -> Response {
        .json(try await OrderDocuments(shop, for: nil).json(written: reservation))
    }
}
