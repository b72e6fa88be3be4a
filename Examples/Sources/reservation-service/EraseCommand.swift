import ArgumentParser
import RedislockKit
import Reservations

struct EraseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "erase", abstract: "Permanently replaces a buyer's id with a random pseudonym.",
        discussion: """
            The buyer's orders remain, under the pseudonym. The command does not change references, the reasons that \
            operators gave, or backups. On PostgreSQL, connect as the owner of the tables.

            EXAMPLE
              reservation-service erase ann

            EXIT STATUS
              0   the buyer was erased, or is not in the store
              64  the arguments are invalid
              69  the store cannot be reached
              75  the buyer has a live hold or a waiting request, or the store is busy
              78  the store does not exist, or the database user lacks the privileges
            """)

    @Argument(help: "The buyer's id, exactly as `export --verbatim` shows it in the `holder` column.")
    var holder: String

    @OptionGroup var store: StoreOption

    func run() async throws {
        do {
            let erasure = try await store.with(createsFile: false) {
                try await ReservationService(store: $0).eraseHolder(holder)
            }
            Console.print(
                erasure.reservations == 0
                    ? "The store has no reservations of this buyer. If you expected some, check the spelling."
                    : "Erased. The pseudonym is \(erasure.pseudonym). Reservations: \(erasure.reservations).")
        } catch let error as ReservationError {
            guard case .holderActive = error.code else { throw error }
            throw Failure(.notObtained, error.message)
        }
    }
}
