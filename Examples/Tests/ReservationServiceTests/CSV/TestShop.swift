import Foundation
import ReservationServiceKit
import Reservations
import Testing

/// A store in memory that files are imported into.
struct TestShop {
    let store = InMemoryReservationStore()
    let service: ReservationService
    var timeZone: ImportZone?

    init(_ stock: String? = nil) async throws {
        service = try ReservationService(store: store)
        if let stock { try await load(stock) }
    }

    @discardableResult
    func load(
        _ text: String, columns: [StockColumn: String] = [:], options: StockImport.Options = .init(),
        item: String? = nil, asWritten: Bool = false, dryRun: Bool = false
    ) async throws -> [String] {
        try await StockImport(
            StockFile(Array(text.utf8), timeZone: timeZone, columns: columns, item: item, asWritten: asWritten),
            into: store, options: options
        ).run(
            dryRun: dryRun)
    }

    func causes(_ text: String, columns: [StockColumn: String] = [:], item: String? = nil) async throws -> [String] {
        try await #require(throws: ImportRefusal.self) { try await load(text, columns: columns, item: item) }.lines
    }

    func buy(_ quantity: Int, of item: String, confirms: Bool = true) async throws {
        let hold = try await service.reserve(
            [Line(.counted(item), quantity: quantity)], for: "ann", key: "\(ReservationID.make())")
        if confirms { _ = try await service.confirm(hold.id, for: "ann") }
    }

    func exportedStock(isVerbatim: Bool = false) async throws -> String {
        var text = ""
        _ = try await StockExport(of: store, isVerbatim: isVerbatim).write { text += $0 }
        return text
    }
}
