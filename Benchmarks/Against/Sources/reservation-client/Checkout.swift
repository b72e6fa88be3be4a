import Reservations

/// What a buyer does with a hold. Each step is an option of the program.
struct Checkout {
    let demand: Demand
    let service: ReservationService
    let hold: Reservation

    private var options: Set<String> { demand.options }

    /// - Parameter units: gets each change in the units that the buyer holds or has bought.
    func run(units: inout Int) async throws {
        if options.contains("edit") || options.contains("edit-some") && Int.random(in: 0..<10) == 0 {
            let item: Bucket = .counted(demand.randomItem())
            try await service.orders.editCart(hold.id, for: hold.holder, key: "add") { $0[item] += 1 }
            units += 1
        }
        if options.contains("extend") {
            _ = try await service.extend(hold.id, for: hold.holder, ttl: .seconds(600))
        }
        try await pay()
        if options.contains("edit-sale") {
            let item: Bucket = .counted(demand.randomItem())
            try await service.orders.editSale(hold.id, for: hold.holder, key: "exchange") { sale in
                sale[sale[0].bucket] -= 1
                sale[item] += 1
            }
        }
        if options.contains("return") {
            let key: String? = options.contains("without-key") ? nil : "return"
            units -= try await service.giveBack(hold.id, for: hold.holder, key: key).units
        }
    }

    private func pay() async throws {
        if options.contains("confirm") { try await service.confirm(hold.id, for: hold.holder, key: "payment") }
        if options.contains("pay") {
            _ = try await service.applyPayment("payment", to: hold.id, for: hold.holder) { !$0.isEmpty }
        }
    }
}

extension Reservation {
    var units: Int { lines.reduce(0) { $0 + $1.quantity } }
}
