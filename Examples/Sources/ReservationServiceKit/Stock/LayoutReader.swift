import RedislockKit
import Reservations

/// Reads the layouts of halls as JSON. Concurrent requests share one read of the store.
final class LayoutReader: Sendable {
    private typealias Reading = SharedReading<(document: CatalogueDocuments.Document, seats: Int)>

    private let offer: Offer
    private let readings: OutlinedMutex<[String: Reading]> = OutlinedMutex([:])

    init(offer: Offer) {
        self.offer = offer
    }

    /// The layout of a large hall may be slightly stale.
    func document(of id: String) async throws -> CatalogueDocuments.Document {
        let reading = readings.withLock { [offer] readings in
            let reading =
                readings[id]
                ?? Reading(
                    keeps: { $0.seats > StockReader.fewBuckets / 10 },
                    read: {
                        let seats = try await offer.service.inventory.seats(of: id)
                        let text = Self.json(SeatLayout(seats)).text
                        return (CatalogueDocuments.Document(text: text, entityTag: shortDigest(of: text)), seats.count)
                    })
            readings[id] = reading
            return reading
        }
        return try await reading.paced().document
    }

    private static func json(_ layout: SeatLayout) -> JSON {
        let rows = Dictionary(grouping: layout.rows, by: \.section)
        let sections = layout.sections.map { name in
            JSON.object([("name", .string(name)), ("rows", .array(rows[name, default: []].map(json)))])
        }
        return .object([("sections", .array(sections)), ("unplaced", .array(layout.unplaced.map(JSON.string)))])
    }

    private static func json(_ row: SeatLayout.Row) -> JSON {
        let seats = row.seats.map { seat in
            JSON.object([
                ("seat", .string(seat.label)), ("number", .string(seat.location.number)),
                ("position", .int(seat.location.position)),
            ])
        }
        return .object([("name", .string(row.name)), ("seats", .array(seats))])
    }
}
