/// A column of a stock file.
package enum StockColumn: String, CaseIterable, Sendable, CustomStringConvertible {
    case item, name, seat, night, capacity
    case onHand = "on_hand"
    case limit, strategy, opens, closes
    case section, row, position, rank
    case seatID = "seat_id"
    case rowOrder = "row_order"
    case sold, closed

    /// These columns are read only in our own export. Other programs use the same titles for other things.
    static let exportColumns: [StockColumn] = [.sold, .closed]

    /// These columns are read only in a file that has seats, and also rows or sections. Other programs use the same
    /// titles for other things.
    static let layoutColumns: [StockColumn] = [.section, .row, .position, .rank, .seatID, .rowOrder]

    package var description: String { rawValue }

    /// Completes "if it ..." in advice, so that the user does not map a column that means something else.
    var meaning: String {
        switch self {
        case .item: "holds the ids of the items"
        case .name: "holds the names that buyers see"
        case .seat: "holds the label of one seat in each row"
        case .night: "holds the date of a room's night"
        case .capacity: "counts all units, including those that are sold"
        case .onHand: "counts the units that are not sold yet"
        case .limit: "says how many units one buyer may have"
        case .strategy: "names a strategy"
        case .opens: "says when the sale opens"
        case .closes: "says when the sale closes"
        case .section: "names a part of the hall"
        case .row: "names the row of a seat"
        case .position: "says where a seat is in its row"
        case .rank: "says how good a seat is"
        case .seatID: "holds the label under which a seat is stored"
        case .rowOrder: "says how good a row is"
        case .sold: "counts the units that were sold when the file was exported"
        case .closed: "says whether a new item is closed"
        }
    }
}
