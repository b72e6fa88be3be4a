import Foundation
import Reservations

/// Keeps the rooms' capacities near the units taken, and closes, reopens and reschedules their sale, while regulars buy
/// them.
struct StockKeeper: Sendable {
    static let item = "harbour-room"
    /// Several nights, because the lock on a single row would enforce the buyer's limit by itself.
    static let nights = (1...3).map { Bucket.night(item, "2099-05-0\($0)") }
    static let limit = 7
    private static let day: TimeInterval = 86_400
    private static let actor = "keeper"

    let service: ReservationService

    func open() async throws {
        _ = try await service.inventory.set(
            Self.nights.map { StockLevel($0, capacity: 20) }, terms: [ItemTerms(Self.item, limitPerBuyer: Self.limit)],
            actor: Self.actor)
    }

    /// Runs at least one round, and returns the problems that it finds.
    func run(until isOver: () -> Bool) async throws -> [String] {
        var flaws: [String] = []
        repeat {
            if try await sellsWhileClosed() { flaws.append("\(Self.item) was not refused as closed") }
            if try await sellsOutsideWindow() { flaws.append("\(Self.item) was not refused outside its window") }
            let expected = try await setCapacities()
            try await Task.sleep(for: .milliseconds(500))  // sleep: how long the sale is open
            let found = try await states().map(\.capacity)
            if found != expected { flaws.append("the capacities are \(found), acknowledged as \(expected)") }
        } while !isOver()
        return flaws
    }

    private func states() async throws -> [BucketState] {
        try await patiently { try await service.availability(of: Self.item, limit: Self.nights.count) }
    }

    /// Returns the capacities that the store must now have: either all the new ones or all the old ones.
    private func setCapacities() async throws -> [Int] {
        let before = try await states()
        let levels = before.map { StockLevel($0.bucket, capacity: max(0, $0.held + $0.sold + .random(in: -2...30))) }
        do {
            _ = try await patiently { try await service.inventory.set(levels, actor: Self.actor) }
            return levels.map(\.capacity)
        } catch let error as ReservationError where error.code.name == "capacity-below-commitments" {
            return before.map(\.capacity)
        }
    }

    /// Afterwards, the item has a window of sale that opens in a moment.
    private func sellsOutsideWindow() async throws -> Bool {
        let isEarly = Bool.random()
        try await schedule(opensIn: isEarly ? 3_600 : -2 * Self.day)
        let answer = try await OrderAnswer {
            try await service.reserve([Line(Self.nights[0])], for: Self.actor, key: "outside the window")
        }
        try await schedule(opensIn: 0.05)
        return ![.refused(code: isEarly ? "item-not-open" : "item-closed"), .refused(code: "out-of-stock")].contains(
            answer)
    }

    /// Puts the item on sale for a day.
    private func schedule(opensIn delay: TimeInterval) async throws {
        let window = SaleWindow(opensAt: Date() + delay, closesAt: Date() + delay + Self.day)
        let terms = ItemTerms(Self.item, limitPerBuyer: Self.limit, window: window)
        _ = try await patiently { try await service.inventory.set(terms: [terms], actor: Self.actor) }
    }

    private func sellsWhileClosed() async throws -> Bool {
        try await patiently { try await service.inventory.close(Self.item, actor: Self.actor) }
        let answer = try await OrderAnswer {
            try await service.reserve([Line(Self.nights[0])], for: Self.actor, key: "while closed")
        }
        try await patiently { try await service.inventory.reopen(Self.item, actor: Self.actor) }
        return ![.refused(code: "item-closed"), .refused(code: "out-of-stock")].contains(answer)
    }
}
