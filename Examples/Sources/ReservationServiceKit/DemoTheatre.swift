import Reservations

/// A theatre with sections and aisles. It has seats only once the command `demo` has stocked it.
package struct DemoTheatre: Sendable {
    package static let id: String = "demo-theatre"

    /// Each row has a block in the middle, and one on either side of it.
    private static let sections: [(name: String, middle: Int, sides: [Int])] = [
        ("Stalls", 12, [3, 4, 4, 5, 5, 6, 6, 6, 6, 6, 5, 4]),
        ("Dress Circle", 12, [6, 6, 6, 5, 4]),
        ("Balcony", 14, [5, 5, 5, 5, 4, 3]),
    ]

    private let service: ReservationService

    package init(service: ReservationService) {
        self.service = service
    }

    package func stock() async throws {
        var levels: [StockLevel] = []
        var order = 0
        for (section, middle, sides) in Self.sections {
            for (row, side) in zip("ABCDEFGHJKLM".map(String.init), sides) {
                let positions = Array(9 - side..<9) + Array(10..<10 + middle) + Array(11 + middle..<11 + middle + side)
                for (number, position) in zip(1..., positions) {
                    // A seat in the middle of the next row is better than one at the side of this row.
                    let rank = order * 6 + abs(2 * position - 19 - middle)
                    let location = SeatLocation(
                        section: section, row: row, position: position, number: "\(number)", rowOrder: order, rank: rank
                    )
                    levels.append(StockLevel(.seat(Self.id, "\(section) \(row)\(number)"), at: location))
                }
                order += 1
            }
        }
        try await service.inventory.set(levels, actor: Catalogue.demoActor)
    }

    /// Lets concurrent parties of 2 to 5 ask for the best seats and buy them. Returns each party's seats.
    package func sell(parties: Int) async throws -> [[String]] {
        try await withThrowingTaskGroup(of: [String].self) { group in
            for party in 0..<parties {
                group.addTask {
                    let holder = "demo-party-\(party)"
                    var best = BestSeats(Self.id, count: 2 + party % 4)
                    best.avoidsSingles = true
                    let hold = try await outlastingStalls { [best] in
                        try await service.reserve(best: best, for: holder, key: "best")
                    }
                    return try await service.confirm(hold.id, for: holder).lines.map(\.bucket.label)
                }
            }
            return try await group.reduce(into: []) { $0.append($1) }
        }
    }
}
