import ArgumentParser
import Foundation
import RedislockKit
import ReservationServiceKit
@_spi(ReservationService) import Reservations

extension Reservation.State: @retroactive ExpressibleByArgument {}

struct ExportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export", abstract: "Writes the reservations or the stock as CSV to standard output.",
        discussion: """
            The file has one row for each line of a reservation, newest first. Times are in UTC. Text that a \
            spreadsheet would run as a formula or convert gets a leading apostrophe.

            EXAMPLES
              reservation-service export --state confirmed >orders.csv
              reservation-service export --stock >stock.csv

            EXIT STATUS
              0   success
              64  the arguments are invalid
              69  the store cannot be reached
              74  the output cannot be written
              78  the store does not exist, or is misconfigured
            """)

    @OptionGroup var store: StoreOption

    @Option(help: "Export only reservations in this state.")
    var state: Reservation.State?

    @Option(
        help: """
            Export only reservations that contain this item, with all their lines. With --stock, export only this \
            item.
            """)
    var item: String?

    @Option(help: "Export only the reservations of this buyer.")
    var holder: String?

    @Option(help: "Export only reservations with this order or payment id.")
    var reference: String?

    @Flag(
        help: """
            Leave out the apostrophes and the byte order mark. Use this if a program reads the file. The result is \
            not safe to open in a spreadsheet.
            """)
    var verbatim = false

    @Flag(
        help: """
            Export the items' capacities, sales and terms instead of the reservations, as a file that you can edit and \
            import.
            """)
    var stock = false

    func validate() throws {
        if stock, state != nil || holder != nil || reference != nil {
            throw ValidationError(
                "--state, --holder and --reference filter reservations, so you cannot combine them with --stock.")
        }
    }

    func run() async throws {
        let query = ReservationQuery(holder: holder, state: state, item: item, reference: reference)
        try await store.with(createsFile: false) { store in
            guard !stock else { return try await writeStock(of: store) }
            let orders = try ReservationService(store: store).orders
            try await ReservationExport(orders: orders, query: query, isVerbatim: verbatim).write(to: output)
        }
    }

    private func writeStock(of store: any ReservationStore) async throws {
        let result = try await StockExport(of: store, isVerbatim: verbatim).write(only: item, to: output)
        if item != nil, result.written == 0 {
            throw Failure(.usage, "--item does not match any imported item: check its spelling")
        }
        guard result.omitted > 0 else { return }
        let note = "Left out \(result.omitted) items that were never imported, such as those of the demonstration.\n"
        try? FileHandle.standardError.write(contentsOf: Data(note.utf8))
    }

    private func output(_ text: String) throws {
        do {
            try FileHandle.standardOutput.write(contentsOf: Data(text.utf8))
        } catch {
            throw Failure(ExitStatus(code: 74), "the export is incomplete: the disk is full, or the output was closed")
        }
    }
}

extension StoreOption {
    /// Opens the store for as long as `body` takes.
    func with<Value>(createsFile: Bool, _ body: (any ReservationStore) async throws -> Value) async throws -> Value {
        let store = try await open(createsFile: createsFile)
        do {
            try await StoreChoice.requireVisibleRows(in: store)
            let value = try await body(store)
            await store.close()
            return value
        } catch {
            await store.close()
            if let error = error as? ReservationError, case .invalidRequest = error.code {
                throw Failure(.usage, error.message)
            }
            // The library's advice is for programmers.
            let cause: FailureCause? = (error as? ReservationError)?.cause
            guard cause == .missingSchema || cause == .otherSchemaVersion else { throw error }
            throw Failure(
                .configuration,
                "the store's schema is missing or has a different version: run `reservation-service migrate`"
            )
        }
    }
}
