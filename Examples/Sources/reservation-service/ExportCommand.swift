import ArgumentParser
import Foundation
import RedislockKit
import ReservationServiceKit
import Reservations

extension Reservation.State: @retroactive ExpressibleByArgument {}

struct ExportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export", abstract: "Writes reservations as CSV to standard output, newest first.",
        discussion: """
            One row for each line of a reservation; times are in UTC. Text that a
            spreadsheet would run or convert gets an apostrophe in front.

            EXIT STATUS
              0   done
              64  bad arguments
              69  the store cannot be reached
              74  the output cannot be written
              78  there is no such store, or it refuses to work until a setting is changed
            """)

    @OptionGroup var store: StoreOption

    @Option(help: "Only reservations in this state.")
    var state: Reservation.State?

    @Option(help: "Only those that contain this item, with all their lines.")
    var item: String?

    @Option(help: "Only those of this buyer.")
    var holder: String?

    @Option(help: "Only those with this order or payment id.")
    var reference: String?

    @Flag(help: "For programs: no apostrophes and no byte order mark. Not safe to open in a spreadsheet.")
    var verbatim = false

    func run() async throws {
        let query = ReservationQuery(holder: holder, state: state, item: item, reference: reference)
        try await store.with(createsFile: false) { store in
            let orders = try ReservationService(store: store).orders
            do {
                try await ReservationExport(orders: orders, query: query, isVerbatim: verbatim).write(to: output)
            } catch let error as ReservationError {
                guard case .invalidRequest = error.code else { throw error }
                throw Failure(.usage, error.message)
            }
        }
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
            let value = try await body(store)
            await store.close()
            return value
        } catch {
            await store.close()
            // The library's advice is for programmers.
            guard (error as? ReservationError)?.message.contains("`migrate()`") == true else { throw error }
            throw Failure(
                .configuration, "the store's schema is missing or of another version: run `reservation-service migrate`"
            )
        }
    }
}
