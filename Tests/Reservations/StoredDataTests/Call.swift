import Foundation
import Reservations

/// A call of the public API, as a fixture stores it. Only add cases: changing one makes committed fixtures unreadable.
enum Call: Codable {
    case restock(bucket: Bucket, by: Int, actor: String, key: String)
    case reserve(lines: [Line], holder: String, milliseconds: Int?, key: String)
    case confirm(id: ReservationID, holder: String, key: String)
    case cancel(id: ReservationID, holder: String, key: String)
    case giveBack(id: ReservationID, holder: String, key: String)
    case extend(id: ReservationID, holder: String, milliseconds: Int?, key: String)
    case ticket(holder: String, key: String)
    case status(id: ReservationID, holder: String)
    case availability(item: String)
    case ledger
    case stream(partition: Int)
    case change(id: ReservationID, lines: [Line], holder: String, key: String)
    case giveBackPart(id: ReservationID, lines: [Line], holder: String, key: String)
    case links
    case items
    case events
    case best(item: String, count: Int, holder: String, key: String)
    case chosen(lines: [Line], holder: String, key: String)
    case exchange(id: ReservationID, lines: [Line], holder: String, key: String)
    case seating(item: String)
    case payment(id: ReservationID, holder: String, payment: String)
    case consumer(name: String)
    case editCart(id: ReservationID, lines: [Line], holder: String, key: String)
    case editSale(id: ReservationID, lines: [Line], holder: String, key: String)

    /// Formats the result field by field, without `Codable` or reflection, so that types may gain fields.
    func answer(in shop: Shop) async throws -> [String] {
        do {
            return try await ask(shop, shop.service)
        } catch let error as ReservationError {
            return error.reservation.map(text) ?? [text(error)]
        }
    }

    private func ask(_ shop: Shop, _ service: ReservationService) async throws -> [String] {
        switch self {
        case .restock(let bucket, let delta, let actor, let key):
            [text(try await service.restock(bucket, by: delta, actor: actor, key: key))]
        case .reserve(let lines, let holder, let ttl, let key):
            switch try await service.submit(lines, for: holder, ttl: ttl.map { .milliseconds($0) }, key: key) {
            case .reserved(let reservation): text(reservation)
            case .queued(let ticket): [text(ticket)]
            }
        case .confirm(let id, let holder, let key): text(try await service.confirm(id, for: holder, key: key))
        case .cancel(let id, let holder, let key): text(try await service.cancel(id, for: holder, key: key))
        case .giveBack(let id, let holder, let key): text(try await service.giveBack(id, for: holder, key: key))
        case .extend(let id, let holder, let ttl, let key):
            text(try await service.extend(id, for: holder, ttl: ttl.map { .milliseconds($0) }, key: key))
        case .ticket(let holder, let key):
            switch try await service.ticket(key, for: holder) {
            case .decided(let result): text(try result.get())
            case .waiting(let ticket): [text(ticket)]
            }
        case .status(let id, let holder): text(try await service.status(id, for: holder))
        // The service would first release the overdue hold.
        case .availability(let item): try await shop.store.states(ofItem: item, after: nil, limit: 1_000).map(text)
        case .ledger: try await service.ledger(limit: 1_000).map(text)
        case .stream(let partition):
            try await shop.queue.read(partition, after: .start, limit: 100, wait: .zero).map {
                "\($0.position.major)-\($0.position.minor) \($0.request.caller) \($0.request.key) number \($0.number)"
            }
        case .change(let id, let lines, let holder, let key):
            text(try await service.orders.change(id, to: lines, for: holder, key: key))
        case .giveBackPart(let id, let lines, let holder, let key):
            text(try await service.orders.giveBack(lines, of: id, for: holder, key: key))
        case .best(let item, let count, let holder, let key):
            text(try await service.reserve(best: BestSeats(item, count: count), for: holder, key: key))
        case .chosen(let lines, let holder, let key):
            text(try await service.reserve(for: holder, key: key) { lines })
        case .exchange(let id, let lines, let holder, let key):
            text(try await service.orders.exchange(id, to: lines, for: holder, key: key))
        case .seating(let item):
            try await service.inventory.seats(of: item).map(text).sorted()
                + service.inventory.items().map {
                    "opens \(text($0.terms.window.opensAt)) closes \(text($0.terms.window.closesAt))"
                }
                + service.feed.page().events.filter(\.isExchange).map { "exchange \($0.reservation.id)" }
        case .payment(let id, let holder, let payment):
            switch try await service.applyPayment(payment, to: id, for: holder) {
            case .sold(let sale): text(sale)
            case .returned: ["returned since"]
            case .refused(let reason): ["payment refused: \(reason.rawValue)"]
            case .alreadySold(let sale): ["already sold"] + text(sale)
            }
        case .consumer(let name):
            try await (shop.store as? any ConsumerStore)?.position(ofConsumer: name).map {
                ["\($0.bookmark) token \($0.token)"]
            } ?? []
        case .editCart(let id, let lines, let holder, let key):
            text(try await service.orders.editCart(id, for: holder, key: key) { $0 = lines })
        case .editSale(let id, let lines, let holder, let key):
            text(try await service.orders.editSale(id, for: holder, key: key, restocking: false) { $0 = lines })
        case .links:
            try await service.orders.find().reservations.map {
                "\($0.id) reference \($0.reference ?? "-") replaces \(text($0.replaces)) replaced by \(text($0.replacedBy))"
            }
        case .items: try await service.inventory.items().flatMap(text)
        case .events:
            try await service.feed.page().events.map {
                "\($0.kind.rawValue) \($0.reservation.id) cursor \($0.cursor) by \($0.actor) at \(text($0.at))"
            }
        }
    }
}

private func text(_ date: Date?) -> String {
    date.map { "\(Int64(($0.timeIntervalSince1970 * 1_000).rounded()))" } ?? "never"
}

private func text(_ bucket: Bucket) -> String {
    "\(bucket.kind.rawValue)/\(bucket.item)/\(bucket.label)/\(bucket.night)"
}

private func text(_ id: ReservationID?) -> String { id?.description ?? "-" }

private func text(_ item: ItemState) -> [String] {
    ["\(item.terms.item) limit \(item.terms.limitPerBuyer ?? 0) closed \(item.isClosed)"]
        + item.terms.attributes.map { "\($0): \($1)" }.sorted()
}

private func text(_ seat: Seat) -> String {
    guard let at = seat.location else { return seat.label }
    return
        "\(seat.label) \(at.section)/\(at.row)/\(at.number) at \(at.position) order \(at.rowOrder) rank \(at.rank ?? -1)"
}

private func text(_ ticket: Ticket) -> String { "waiting at \(ticket.standing.position)" }

private func text(_ state: BucketState) -> String {
    "\(text(state.bucket)) capacity \(state.capacity) held \(state.held) sold \(state.sold) "
        + "version \(state.version) fence \(state.fence)"
}

private func text(_ found: Reservation) -> [String] {
    [
        "\(found.storedState.rawValue) \(found.id.uuid) of \(found.holder)",
        "created \(text(found.createdAt)) expires \(text(found.expiresAt)) deadline \(text(found.hardDeadline)) "
            + "resolved \(text(found.resolvedAt))",
    ] + found.lines.map { "\($0.quantity) of \(text($0.bucket))" }
}

private func text(_ change: OrderChange) -> [String] {
    ["order \(change.order.id) placed \(text(change.order.placedAt)) paid \(text(change.order.paidAt))"]
        + change.removed.map { "removed \($0.quantity) of \(text($0.bucket))" }
        + change.added.map { "added \($0.quantity) of \(text($0.bucket))" }
}

private func text(_ entry: LedgerEntry) -> String {
    "\(entry.sequence) \(entry.kind.rawValue) \(text(entry.bucket)) \(entry.reservation?.uuid.uuidString ?? "-") "
        + "\(entry.capacityDelta) \(entry.heldDelta) \(entry.soldDelta) fence \(entry.fence) "
        + "by \(entry.actor) at \(text(entry.at))"
}

private func text(_ error: ReservationError) -> String {
    switch error.code {
    case .outOfStock(let shortfalls):
        shortfalls.map {
            "short \(text($0.bucket)) requested \($0.requested) available \($0.available) others \($0.heldByOthers) "
                + "own \($0.heldByHolder) next \(text($0.nextReleaseAt))"
        }.joined(separator: "; ")
    case .holdLimit(_, let current): "too many holds: \(current)"
    case .buyerLimit(let item, let limit, let current): "refused: has \(current) of \(limit) of \(item)"
    default: "refused: \(error.code.name)"
    }
}
