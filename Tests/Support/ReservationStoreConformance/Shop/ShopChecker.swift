import Foundation
import Reservations

extension StoreConformance {
    /// The contracts of ``OrderStore``, ``InventoryStore`` and ``SeatingStore``, for stores that implement them.
    package static var shopChecks: [ConformanceCheck] {
        ChangeChecks.all + ReturnChecks.all + OrderRaceChecks.all + SearchChecks.all + BuyerLimitChecks.all
            + InventoryChecks.all + FeedChecks.all + StocktakeChecks.all + ErasureChecks.all + ExchangeChecks.all
            + BestSeatChecks.all + SaleWindowChecks.all + RepetitionChecks.all + TotalsChecks.all + PaymentChecks.all
            + ConsumerChecks.all + HistoryChecks.all + EndedOrderChecks.all + StockDefaultChecks.all
            + OrderChecks.all + CartEditChecks.all + SaleEditChecks.all + ReturnKeyChecks.all + OrderPaymentChecks.all
            + LongOrderChecks.all + WholeOrderChecks.all + ChosenLineChecks.all
    }

    /// The checks of the best seats and of windows of sale that must pass under each strategy.
    package static var strategyChecks: [ConformanceCheck] {
        BestSeatChecks.forEachStrategy + SaleWindowChecks.forEachStrategy + EndedOrderChecks.forEachStrategy
            + ChosenLineChecks.forEachStrategy
    }
}

func shopCheck(_ name: String, _ body: @escaping @Sendable (ShopChecker) async throws -> Void) -> ConformanceCheck {
    ConformanceCheck(name) { try await body(ShopChecker($0)) }
}

/// A service on the store under test, with shortcuts for the checks of orders and inventory.
package struct ShopChecker: Sendable {
    package let rig: Rig
    package let service: ReservationService

    package init(_ rig: Rig, over store: (any ReservationStore)? = nil) throws {
        self.rig = rig
        service = try rig.service(over: store) { $0.lateConfirmation = .rehold }
    }

    package func stock(_ item: String, _ capacity: Int, limit: Int? = nil) async throws -> Bucket {
        let bucket = try await rig.stock(.counted(item), capacity)
        if let limit { try await self.limit(item, to: limit) }
        return bucket
    }

    /// Stocks `count` seats of the item `hall`, and returns them in sorted order.
    package func seats(_ count: Int, limit: Int? = nil) async throws -> [Bucket] {
        let seats = (0..<count).map { Bucket.seat("hall", "\(10_000 + $0)") }
        _ = try await service.inventory.set(seats.map { StockLevel($0, capacity: 1) }, actor: "stock")
        if let limit { try await self.limit("hall", to: limit) }
        return seats
    }

    package func limit(_ item: String, to limit: Int?) async throws {
        try await replace(ItemTerms(item, limitPerBuyer: limit))
    }

    /// Replaces all terms of an item.
    package func replace(_ terms: ItemTerms, dryRun: Bool = false) async throws {
        // Terms that seem to come from the store replace the stored ones as a whole.
        let whole = ItemState(terms: terms, isClosed: false).terms
        try await service.inventory.set(terms: [whole], actor: "stock", dryRun: dryRun)
    }

    @discardableResult
    package func hold(_ lines: Line..., by holder: String = "ann") async throws -> Reservation {
        try await service.reserve(lines, for: holder)
    }

    @discardableResult
    package func buy(_ lines: Line..., by holder: String = "ann", key: String = "payment") async throws -> Reservation {
        try await confirm(service.reserve(lines, for: holder), key: key)
    }

    @discardableResult
    package func confirm(_ hold: Reservation, key: String = "payment") async throws -> Reservation {
        try await service.confirm(hold.id, for: hold.holder, key: key)
    }

    package func pay(_ hold: Reservation, with payment: String = "payment") async throws -> PaymentVerdict {
        try await service.applyPayment(payment, to: hold.id, for: hold.holder)
    }

    @discardableResult
    package func change(_ hold: Reservation, to lines: Line..., key: String = "change") async throws -> Reservation {
        try await service.orders.change(hold.id, to: lines, for: hold.holder, key: key)
    }

    @discardableResult
    package func giveBack(_ lines: Line..., of sale: Reservation, key: String = "return") async throws -> Reservation {
        try await service.orders.giveBack(lines, of: sale.id, for: sale.holder, key: key)
    }

    @discardableResult
    package func exchange(_ sale: Reservation, to lines: Line..., key: String = "exchange") async throws -> Reservation
    {
        try await service.orders.exchange(sale.id, to: lines, for: sale.holder, key: key)
    }

    package func order(_ reservation: Reservation) async throws -> Order {
        try await service.orders.get(reservation.id, for: reservation.holder)
    }

    @discardableResult
    package func editCart(_ hold: Reservation, key: String = "edit", _ edit: (inout [Line]) async throws -> Void)
        async throws -> OrderChange
    {
        try await service.orders.editCart(hold.id, for: hold.holder, key: key, edit)
    }

    @discardableResult
    package func editSale(_ sale: Reservation, key: String = "edit", _ edit: (inout [Line]) async throws -> Void)
        async throws -> OrderChange
    {
        try await service.orders.editSale(sale.id, for: sale.holder, key: key, edit)
    }

    /// The times are in hours from now.
    @discardableResult
    package func schedule(_ item: String, opens: Double? = nil, closes: Double? = nil) async throws -> SaleWindow {
        let time = { (hours: Double) in
            Date(timeIntervalSince1970: Date().timeIntervalSince1970.rounded() + hours * 3_600)
        }
        let window = SaleWindow(opensAt: opens.map(time), closesAt: closes.map(time))
        try await replace(ItemTerms(item, window: window))
        return window
    }

    /// The reservation as it is currently stored.
    package func stored(_ reservation: Reservation) async throws -> Reservation? {
        try await rig.store.reservation(reservation.id, holder: nil)
    }

    /// Makes the hold overdue, without sweeping it.
    package func outlive(_ hold: Reservation) async throws {
        try await rig.harness.age(hold.id, by: .seconds(700))
    }

    package func forgetKeys() async throws {
        try await rig.harness.ageRequests(by: .seconds(7_200))
        let forgotten = try await rig.store.forgetRequests(olderThan: .seconds(3_600), limit: 1_000)
        try check(forgotten > 0, "No key was forgotten.")
    }
}

/// The closure of a call that must not run it.
func unexpected(_ lines: inout [Line]) throws { throw ContractViolation("The closure has run on \(lines).") }

func expect(_ change: OrderChange, removed: [Line] = [], added: [Line] = [], line: Int = #line, file: String = #fileID)
    throws
{
    try same([change.removed, change.added], [removed, added], "Removed and added", line: line, file: file)
}

/// The code with which a call was refused, or `nil` if it succeeded.
package func refusalCode<Answer>(_ body: () async throws -> Answer) async throws -> ReservationError.Code? {
    do {
        _ = try await body()
        return nil
    } catch let error as ReservationError {
        return error.code
    }
}

func refused<Answer>(
    _ code: ReservationError.Code, line: Int = #line, file: String = #fileID, _ body: () async throws -> Answer
) async throws {
    try same(try await refusalCode(body), code, "The refusal", line: line, file: file)
}

/// Compares only the name of the code, for cases in which its values do not matter.
func refused<Answer>(
    as name: String, line: Int = #line, file: String = #fileID, _ body: () async throws -> Answer
) async throws {
    try same(try await refusalCode(body)?.name, name, "The refusal", line: line, file: file)
}
