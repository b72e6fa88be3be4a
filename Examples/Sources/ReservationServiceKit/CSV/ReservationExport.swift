import Foundation
import Reservations

/// Reservations as CSV, newest first, with one row for each of their lines.
package struct ReservationExport: Sendable {
    private static let header =
        "reservation,state,holder,reference,item,seat,night,quantity,created,expires,resolved,replaces,replaced_by\r\n"

    private let orders: Orders
    private let query: ReservationQuery
    private let isVerbatim: Bool
    private let pageSize: Int

    /// - Parameter isVerbatim: for a program, not a spreadsheet: no byte order mark, and text as it is.
    package init(orders: Orders, query: ReservationQuery, isVerbatim: Bool = false, pageSize: Int = 1_000) {
        self.orders = orders
        self.query = query
        self.isVerbatim = isVerbatim
        self.pageSize = pageSize
    }

    /// One call of `output` for each page, and none if the first cannot be read.
    package func write(to output: (String) async throws -> Void) async throws {
        // Without the mark, Excel reads UTF-8 in the system's code page.
        var start = (isVerbatim ? "" : "\u{FEFF}") + Self.header
        var cursor: ReservationID?
        repeat {
            let page = try await orders.find(query, after: cursor, limit: pageSize)
            try await output(start + page.reservations.flatMap(rows).joined())
            (start, cursor) = ("", page.next)
        } while cursor != nil
    }

    private func rows(of reservation: Reservation) -> [String] {
        let order = [
            reservation.id.description, reservation.state.rawValue, cell(reservation.holder),
            cell(reservation.reference ?? ""),
        ]
        let times: [Date?] = [reservation.createdAt, reservation.expiresAt, reservation.resolvedAt]
        let links: [ReservationID?] = [reservation.replaces, reservation.replacedBy]
        let history: [String] = times.map { $0?.ISO8601Format() ?? "" } + links.map { $0?.description ?? "" }
        return reservation.lines.map { line in
            let units = [cell(line.bucket.item), cell(line.bucket.label), line.bucket.night, String(line.quantity)]
            return (order + units + history).joined(separator: ",") + "\r\n"
        }
    }

    /// SwiftCSV writes only what it has read, and does not quote line ends.
    private func cell(_ text: String) -> String {
        let text = isVerbatim ? text : SpreadsheetText.protecting(text)
        guard text.utf8.contains(where: { "\",;\t\r\n".utf8.contains($0) }) else { return text }
        // By scalars: a quote with an accent on it is another `Character`.
        return "\"\(text.unicodeScalars.map { $0 == "\"" ? "\"\"" : String($0) }.joined())\""
    }
}
