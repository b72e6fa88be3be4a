import ArgumentParser
import RedislockKit
import Reservations

struct EraseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "erase", abstract: "Replaces a buyer's id by a random pseudonym, for good.",
        discussion: """
            The buyer's orders stay, under the pseudonym. References, operators' reasons and
            backups are not changed. On PostgreSQL, connect as the owner of the tables.

            EXIT STATUS
              0   done, or the store does not know this buyer
              64  bad arguments
              69  the store cannot be reached
              75  the buyer has a live hold or a waiting request, or the store is busy
              78  there is no such store, or this user lacks the rights
            """)

    @Argument(help: "The buyer's id, exactly as `export --verbatim` shows it in the column holder.")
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
