import Foundation
import NIOHTTP1
import ReservationServiceKit
import Reservations
import Testing

extension TestService {
    package static let backendToken = "backend-of-tests"

    package func backend(
        _ method: HTTPMethod, _ path: String, for user: String? = nil, key: String? = nil, body: String? = nil
    ) async throws -> Answer {
        try await send(
            method, path, token: Self.backendToken, key: key, body: body,
            headers: user.map { [("On-Behalf-Of", $0)] } ?? [])
    }

    /// A request body for `quantity` of the demonstration's posters.
    package static func posters(_ quantity: Int) -> String { #"{"lines":[{"item":"poster","quantity":\#(quantity)}]}"# }
}

extension TestService.Answer {
    /// One member of each object in a list.
    package func each(_ member: String, of list: String) -> [String] {
        (json[list] as? [[String: Any]] ?? []).compactMap { $0[member] as? String }
    }

    /// The URL path of the reservation in this response.
    package func path(under start: String = "/v1") throws -> String {
        let id = try #require(id, "\(text)")
        return "\(start)/reservations/\(id)"
    }
}

extension ReservationService {
    /// Writes what an import writes for one item.
    package func importItem(
        _ buckets: [Bucket], capacity: Int = 1, limit: Int? = nil, _ attributes: [String: String] = [:]
    ) async throws {
        let first = try #require(buckets.first)
        var terms = ItemTerms(first.item, limitPerBuyer: limit, attributes: attributes)
        terms.attributes["kind"] = first.kind.rawValue
        _ = try await inventory.set(buckets.map { StockLevel($0, capacity: capacity) }, terms: [terms], actor: "test")
    }
}
