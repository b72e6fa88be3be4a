import RedislockKit
import Reservations

/// Groups of buyers that buy many different items at once, so that the processes form batches of several items.
struct Shoppers {
    private static let items: [Bucket] = (0..<24).map { .counted("shelf-\($0)") }
    /// Each cart has one rarer item and up to three popular ones, so that the batches of the processes overlap.
    private static let carts: [[Bucket]] = (0..<48).map { [items[3 + $0 % 21]] + items.prefix($0 % 4) }

    let backend: Backend
    let service: ReservationService

    /// Returns the problems that it finds. `isOver` is told whether no batch has had several items yet.
    func run(isOver: (_ isIncomplete: Bool) -> Bool) async throws -> [String] {
        try await service.inventory.set(Self.items.map { StockLevel($0, capacity: 1_000_000) }, actor: "stock")
        var crowds = 0
        var mixedBatches = 0
        while !isOver(mixedBatches == 0) {
            crowds += 1
            let sales: [Reservation] = try await withThrowingTaskGroup(of: Reservation.self) { [crowds] group in
                for (index, cart) in Self.carts.enumerated() {
                    group.addTask { try await buy(cart, as: "shopper-\(crowds)-\(index)") }
                }
                return try await group.reduce(into: []) { $0.append($1) }
            }
            // The holds of one batch have the same creation time.
            mixedBatches += Dictionary(grouping: sales, by: \.createdAt).values.count { Set($0.map(\.lines)).count > 1 }
            try await Task.sleep(for: .seconds(2))  // sleep: leaves room for the other buyers
        }
        Console.print("batches of several items: \(mixedBatches), from \(crowds) crowds")
        let stock: [BucketState] = try await withThrowingTaskGroup(of: [BucketState].self) { group in
            for item in Self.items { group.addTask { try await service.availability(of: item.item) } }
            return try await group.reduce(into: []) { $0 += $1 }
        }
        let wrong = stock.filter { state in
            state.held != 0 || state.sold != crowds * Self.carts.count { $0.contains(state.bucket) }
        }
        return (mixedBatches == 0 ? ["no batch had several items"] : [])
            + wrong.map { "\($0.bucket) has the wrong counts" }
    }

    private func buy(_ cart: [Bucket], as holder: String) async throws -> Reservation {
        var id = ReservationID.make()
        for step in [OrderRequest.Step.hold, .confirm] {
            let answer = try await backend.send(
                OrderRequest(step: step, id: id, holder: holder, lines: cart.map { Line($0) }, key: "k"))
            guard case .done(let found) = answer else { throw ReservationError(.failed, "\(holder) got \(answer).") }
            id = found
        }
        return try await service.orders.reservation(id)
    }
}
