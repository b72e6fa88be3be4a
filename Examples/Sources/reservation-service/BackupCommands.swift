import ArgumentParser
import RedislockKit
import ReservationServiceKit

private let exitStatuses = """
    EXIT STATUS
      0   done
      64  bad arguments, or a store that is not SQLite
      69  the disk is full, or has failed
      75  the store is in use
      78  a file is missing, damaged, or in the way
    """

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Copies a SQLite store into a new file, also while it sells.",
        discussion: exitStatuses)

    @OptionGroup var store: StoreOption

    @Option(help: ArgumentHelp("The copy. No file is replaced.", valueName: "file"))
    var to: String

    func run() async throws {
        try await StoreChoice.backup(store.value, to: to)
        Console.print("The backup is in \(to).")
    }
}

struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Replaces all that a SQLite store holds by a backup. Stop the service first.",
        discussion: exitStatuses)

    @OptionGroup var store: StoreOption

    @Option(help: ArgumentHelp("The backup.", valueName: "file"))
    var from: String

    func run() async throws {
        try await StoreChoice.restore(store.value, from: from)
        Console.print("Restored from \(from). What was sold after that backup is for sale again.")
    }
}
