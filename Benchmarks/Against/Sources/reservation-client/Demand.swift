import Reservations

/// The stock and the buyers' requests of one scenario.
struct Demand: Sendable {
    let stock: [StockLevel]
    let options: Set<String>
    /// Each item is repeated in proportion to its popularity.
    private let items: [String]
    private static let nights: [String] = (1...30).map { "2031-03-\($0 / 10)\($0 % 10)" }

    init(items count: Int, options: Set<String>) {
        self.options = options
        let names: [String] = (0..<count).map { "item \($0)" }
        // By Zipf's law, the n-th item is wanted in proportion to 1 / n.
        let skewed: [String] = names.enumerated().flatMap { repeatElement($1, count: 5 * count / ($0 + 1)) }
        items = options.contains("zipf") ? skewed : names
        stock = names.flatMap { item in
            if options.contains("seats") { return (0..<20_000).map { Self.seat($0, of: item) } }
            let buckets: [Bucket] = options.contains("stays") ? Self.nights.map { .night(item, $0) } : [.counted(item)]
            return buckets.map { StockLevel($0, capacity: 100_000_000) }
        }
    }

    /// Makes one purchase as a new buyer.
    func buy(from service: ReservationService) async throws(ReservationError) -> Reservation {
        let buyer: String = "buyer \(Int.random(in: 0 ... .max))"
        if options.contains("seats") {
            return try await service.reserve(best: BestSeats(randomItem(), count: 2), for: buyer, key: "click")
        }
        return try await service.reserve(randomCart(), for: buyer, key: "click")
    }

    func randomItem() -> String { items[Int.random(in: items.indices)] }

    private func randomCart() -> [Line] {
        if options.contains("stays") {
            return Line.stay(randomItem(), arrival: Self.nights[.random(in: 0..<24)], nights: .random(in: 1...7))
        }
        let lines: Int = options.contains("carts") ? .random(in: 1...4) : 1
        return (0..<lines).map { _ in Line(.counted(randomItem())) }
    }

    private static func seat(_ number: Int, of hall: String) -> StockLevel {
        let location = SeatLocation(row: "\(number / 100)", position: number % 100 + 1, rowOrder: number / 100)
        return StockLevel(.seat(hall, "\(number)"), capacity: 1, at: location)
    }
}
