import Reservations

/// The hall in which parties of all processes want the best seats.
enum TortureHall {
    static let item = "hall"
    static let partyPrefix = "party-"

    /// A label is 100 times the row plus the position, so neighbours have consecutive labels.
    static let levels = (0..<40).flatMap { row in
        (1...20).filter { $0 != 7 }.map { position in
            StockLevel(
                .seat(item, "\(row * 100 + position)"),
                at: SeatLocation(row: "\(row)", position: position, rowOrder: row))
        }
    }

    static func isBlock(_ hold: Reservation, of count: Int) -> Bool {
        let places = hold.lines.compactMap { Int($0.bucket.label) }.sorted()
        return places.count == count && places[count - 1] - places[0] == count - 1
    }
}
