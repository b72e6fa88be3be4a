import ArgumentParser
import RedislockKit
import ReservationServiceKit

private let exitStatuses = """
    EXIT STATUS
      0   success
      64  the arguments are invalid, or the store is not SQLite
      69  the disk is full, or has failed
      75  the store is in use
      78  a file is missing or damaged, or the backup file already exists
    """

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Copies a SQLite store to a new file, even while the service is running.",
        discussion: exitStatuses)

    @OptionGroup var store: StoreOption

    @Option(help: ArgumentHelp("The backup file to create. An existing file is never overwritten.", valueName: "file"))
    var to: String

    func run() async throws {
        try await StoreChoice.backup(store.value, to: to)
        Console.print("The backup is in \(to).")
    }
}

struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract:
            "Replaces a SQLite store with a backup, and keeps a copy of the replaced store. Stop the service first.",
        discussion: exitStatuses)

    @OptionGroup var store: StoreOption

    @Option(help: ArgumentHelp("The backup file to restore.", valueName: "file"))
    var from: String

    func run() async throws {
        let kept: String? = try await StoreChoice.restore(store.value, from: from)
        Console.print("Restored from \(from). Units that were sold after that backup are for sale again.")
        if let kept { Console.print("The replaced store, which has those sales, is kept in \(kept).") }
    }
}
