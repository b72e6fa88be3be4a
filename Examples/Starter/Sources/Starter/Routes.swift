import Hummingbird
import Logging
import RedisLocks
import Reservations

struct HoldRequest: Decodable {
    let buyer: String
    let quantity: Int
    let key: String
}

struct Buyer: Decodable {
    let buyer: String
}

struct Payment: Decodable {
    let buyer: String
    let payment: String
    let amount: Int
}

struct Outcome: ResponseEncodable {
    let verdict: String
}

func makeRouter(_ shop: Shop) -> Router<BasicRequestContext> {
    let router = Router()
    router.add(middleware: ErrorMiddleware())

    // In your server, take the buyer from your authentication, and not from the body.
    router.post("holds") { request, context in
        let body = try await request.decode(as: HoldRequest.self, context: context)
        let cart = [Line(Shop.ticket, quantity: body.quantity)]
        let hold = try await shop.reservations.reserve(cart, for: body.buyer, key: body.key)
        return try context.responseEncoder.encode(hold, from: request, context: context)
    }

    // The order keeps the id of its first hold, however often the buyer changes the quantity.
    router.post("holds/:id") { request, context in
        let body = try await request.decode(as: HoldRequest.self, context: context)
        let change = try await shop.reservations.orders.editCart(orderID(in: context), for: body.buyer, key: body.key) {
            cart in cart[Shop.ticket] = body.quantity
        }
        return try context.responseEncoder.encode(change.order, from: request, context: context)
    }

    // Gives the buyer 15 minutes to pay.
    router.post("holds/:id/extend") { request, context in
        let body = try await request.decode(as: Buyer.self, context: context)
        let hold = try await shop.reservations.extend(orderID(in: context), for: body.buyer, ttl: .seconds(900))
        return try context.responseEncoder.encode(hold, from: request, context: context)
    }

    router.post("holds/:id/cancel") { request, context in
        let body = try await request.decode(as: Buyer.self, context: context)
        let order = try await shop.reservations.orders.cancel(orderID(in: context), for: body.buyer)
        return try context.responseEncoder.encode(order, from: request, context: context)
    }

    // In your server, let only your backend call this route. A provider's webhook needs 200 for every verdict.
    router.post("holds/:id/confirm") { request, context -> Outcome in
        let id: ReservationID = try orderID(in: context)
        let body = try await request.decode(as: Payment.self, context: context)
        let metadata: Logger.Metadata = ["payment": "\(body.payment)", "order": "\(id)"]
        // The buyer may have changed the cart while paying. The starter accepts only the exact price, so it owes no difference.
        let verdict = try await shop.reservations.applyPayment(body.payment, to: id, for: body.buyer) { lines in
            lines[Shop.ticket] * Shop.price == body.amount
        }
        switch verdict {
        case .sold: return Outcome(verdict: "sold")
        case .returned: return Outcome(verdict: "returned")
        case .refused:
            context.logger.notice("Refund a payment", metadata: metadata)
            return Outcome(verdict: "refused")
        case .alreadySold:
            context.logger.notice("Let staff check a payment", metadata: metadata)
            return Outcome(verdict: "already-sold")
        }
    }

    router.get("stock") { request, context in
        let totals = try await shop.reservations.inventory.totals(prefix: "", limit: 1_000)
        return try context.responseEncoder.encode(totals, from: request, context: context)
    }

    router.post("report") { _, _ in try await shop.updateReport() }
    return router
}

private func orderID(in context: BasicRequestContext) throws -> ReservationID {
    guard let id = ReservationID(try context.parameters.require("id")) else {
        throw HTTPError(.notFound, message: "This is not the id of an order.")
    }
    return id
}

/// Turns the errors of the library into HTTP statuses.
struct ErrorMiddleware: RouterMiddleware {
    func handle(
        _ request: Request, context: BasicRequestContext, next: (Request, BasicRequestContext) async throws -> Response
    ) async throws -> Response {
        do {
            return try await next(request, context)
        } catch let error as ReservationError {
            var response = HTTPError(.init(code: error.httpStatus), message: error.sentence(in: "en"))
            response.headers[.retryAfter] = error.retryAfter.map { "\(Int(($0 / .seconds(1)).rounded(.up)))" }
            throw response
        } catch let error as LockError where error.isRetryable {
            throw HTTPError(.serviceUnavailable, message: "The report cannot be updated now. Please try again.")
        }
    }
}
