import Hummingbird
@_spi(ReservationService) import Reservations

/// An edit of an order that a request gives as the lists `add` and `remove`.
struct ListedEdit {
    private let body: OrderEditRequest
    private let caller: Caller
    private let shop: Shop
    /// These are merged and sorted, like the lines of an `OrderChange`.
    private let added: [Line]
    private let removed: [Line]

    init(_ body: OrderEditRequest, by caller: Caller, in shop: Shop) throws {
        self.body = body
        self.caller = caller
        self.shop = shop
        added = try Self.merged(body.add, at: "/add", in: shop)
        removed = try Self.merged(body.remove, at: "/remove", in: shop)
        guard !added.isEmpty || !removed.isEmpty else {
            throw Problem.invalid("/add", "Send at least one line in \"add\" or \"remove\".")
        }
        let buckets: Set<Bucket> = Set(removed.map(\.bucket))
        if let both = added.first(where: { buckets.contains($0.bucket) }) {
            throw Problem.invalid("/add", "\(both.bucket) is in both \"add\" and \"remove\". Send only the difference.")
        }
    }

    private static func merged(_ list: [ReservationRequest.Line], at pointer: String, in shop: Shop) throws -> [Line] {
        guard !list.isEmpty else { return [] }
        let lines: [Line] = try list.cart(at: pointer)
        do {
            return try Cart(merging: lines, limits: shop.settings.reservations.limits).lines
        } catch {
            // Earlier limits may have accepted this request. The library applies the present ones to a new edit.
            if let cart = try? Cart(merging: lines, limits: .widest) { return cart.lines }
            throw Problem.repointing(error) { pointer + $0 }
        }
    }

    /// The catalogue is checked here, so that a change to it cannot refuse a repetition.
    func apply(to lines: inout [Line]) async throws {
        if !added.isEmpty { _ = try await shop.cart(body.add, at: "/add", ofVisitor: !caller.isBackend) }
        if let excess = removed.first(where: { $0.quantity > lines[$0.bucket] }) {
            throw Problem.invalid(
                "/remove",
                "The order has \(lines[excess.bucket]) of \(excess.bucket), so you cannot remove \(excess.quantity).")
        }
        for line in removed { lines[line.bucket] -= line.quantity }
        for line in added { lines[line.bucket] += line.quantity }
    }

    func answer(_ edit: () async throws -> OrderChange) async throws -> Response {
        let change: OrderChange
        do {
            change = try await edit()
        } catch let error as ReservationError {
            // The library's pointers refer to the edited lines, which the request does not have.
            throw Problem.repointing(error) { _ in added.isEmpty ? "/remove" : "/add" }
        }
        // A backend refunds the lines that it has sent, so it must not get 200 for another request's.
        guard change.added == added, change.removed == removed else {
            throw ReservationError(
                .idempotencyKeyReused, "The idempotency key has made a different edit of this order.")
        }
        return .json(OrderDocuments(shop, for: caller).json(change))
    }
}
