import Foundation
import HTTPTypes
import Hummingbird
import Reservations

/// The routes that show the items on offer and their stock.
struct ItemRoutes {
    let shop: Shop
    private static let itemsPerStream = 100

    func add(to router: Router<ShopContext>) {
        router.get("/v1/shop") { request, context in
            Response.tagged(shop.offer.documents.document(for: .buyers, in: context.language), for: request)
        }
        router.get("/v1/items") { _, context in try await list(context) }
        router.get("/v1/items/{id}") { request, context in try await item(request, context) { _ in [] } }
        router.get("/v1/items/{id}/seats") { request, context in
            try await item(request, context, of: .seat) { [("seats", ItemSnapshot.json($0))] }
        }
        router.get("/v1/items/{id}/layout") { request, context -> Response in
            let item = try await shop.item(context.text("id"))
            guard item.kind == .seat else { throw Problem(.noSuchResource) }
            return .tagged(try await shop.layouts.document(of: item.id), for: request)
        }
        router.get("/v1/items/{id}/nights") { request, context in try await nights(request, context) }
        router.get("/v1/items/{id}/events") { request, context in
            let ids = try context.parameters.require("id").split(separator: ",")
            return try await events(of: ids.map { $0.removingPercentEncoding ?? "" }, request)
        }
        router.get("/v1/stock/events") { request, _ in
            let ids = try Query(request, names: ["item"]).all("item")
            guard !ids.isEmpty else { throw Problem.invalid("?item", "Name at least one item.") }
            return try await events(of: ids, request)
        }
    }

    private func list(_ context: ShopContext) async throws -> Response {
        let snapshots = try await shop.stock.snapshots(of: shop.catalogue.openItems)
        let items = snapshots.map { JSON.members($0.members(in: context.language)) }
        return .json(.object([("items", .array(items)), ("serverTime", .time(Date()))]))
    }

    /// - Parameter more: Returns the additional JSON members that describe the item's buckets.
    private func item(
        _ request: Request, _ context: ShopContext, of kind: Bucket.Kind? = nil,
        more: ([BucketState]) throws -> [(String, JSON?)]
    ) async throws -> Response {
        let item = try await shop.item(context.text("id"))
        guard kind == nil || item.kind == kind else { throw Problem(.noSuchResource) }
        let states = try await shop.stock.states(of: item.id)
        let snapshot = ItemSnapshot(item: item, strategy: shop.offer.strategy(of: item), totals: StockTotals(states))
        return try .tagged(snapshot.entityTag(in: context.language), for: request) {
            .members(try snapshot.members(in: context.language) + more(states))
        }
    }

    /// `from` and `to` are the first and the last night. They are ISO dates, so they can be compared as text.
    private func nights(_ request: Request, _ context: ShopContext) async throws -> Response {
        try await item(request, context, of: .night) { states in
            let from = try date("from", of: request)
            let to = try date("to", of: request)
            let wanted = states.filter { state in
                (from.map { state.bucket.night >= $0 } ?? true) && (to.map { state.bucket.night <= $0 } ?? true)
            }
            return [("nights", ItemSnapshot.json(wanted))]
        }
    }

    /// Refuses other formats, which would also be compared as text and silently match no nights.
    private func date(_ name: String, of request: Request) throws -> String? {
        guard let text = request.uri.queryParameters[Substring(name)].map(String.init) else { return nil }
        guard text.wholeMatch(of: /[0-9]{4}-[0-9]{2}-[0-9]{2}/) != nil else {
            throw Problem.invalid("?\(name)", "\(name) must be a date like 2026-12-24.")
        }
        return text
    }

    private func events(of ids: [String], _ request: Request) async throws -> Response {
        guard !ids.isEmpty else { throw Problem(.noSuchResource) }
        guard Set(ids).count <= Self.itemsPerStream else {
            throw Problem.invalid("?item", "One stream can follow at most \(Self.itemsPerStream) items.")
        }
        var names: [String] = []
        for id in Set(ids).sorted() { names.append(try await shop.item(id).id) }
        let last = request.headers[.lastEventID].flatMap { Int64($0) }
        let stream = try await shop.hub.listen(to: names, after: last)
        return .events(stream)
    }
}
