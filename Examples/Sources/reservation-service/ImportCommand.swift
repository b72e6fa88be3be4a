import ArgumentParser
import Foundation
import RedislockKit
import ReservationServiceKit
@_spi(ReservationService) import Reservations

extension DateOrder: ExpressibleByArgument {}

/// A value of `--column`, such as `on_hand=Stock`.
struct ColumnTitle {
    let column: StockColumn
    let title: String

    init(_ argument: String) throws {
        let parts = argument.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2,
            let column = StockColumn(rawValue: parts[0].trimmingCharacters(in: .whitespaces).lowercased())
        else {
            let names = StockColumn.allCases.map(\.rawValue).joined(separator: ", ")
            throw ValidationError("Write COLUMN=TITLE, such as item=SKU, where COLUMN is one of \(names).")
        }
        self.column = column
        title = String(parts[1])
    }
}

struct ImportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Sets the stock from a CSV file, in one transaction.",
        discussion: """
            The main columns are item, name, seat, night, capacity, on_hand, limit and strategy. A row with a seat \
            describes a seat, a row with a night describes one night of a room, and any other row describes counted \
            stock.

            The columns section, row, position, rank and row_order describe the layout of a hall, and seat_id holds \
            the label of a seat that is already stored. The columns opens and closes say when the sale opens and \
            closes. In a file from export --stock, sold keeps sold units from going on sale in another store, and \
            closed closes a new item.

            The column capacity includes the units that are sold, and on_hand does not. The import sets these \
            numbers, and never adds to them. Stock that the file does not list stays unchanged. A file may have at \
            most \(Inventory.maximumLevels) rows and \(StockFile.maximumBytes >> 20) MiB.

            EXAMPLES
              reservation-service import stock.csv --dry-run
              reservation-service import shop.csv --column item=SKU --column on_hand=Stock
              reservation-service import hall.csv --item gala-friday

            EXIT STATUS
              0   success
              64  the arguments are invalid
              65  the file was refused; stderr has one line for each cause
              66  the file cannot be read
              69  the store cannot be reached
              75  the store is busy; try again
              78  the store is misconfigured
            """)

    @Argument(help: "The CSV file to import. Pass - to read standard input.")
    var file: String

    @OptionGroup var store: StoreOption

    @Flag(help: "Report what would change, and change nothing.")
    var dryRun = false

    @Flag(help: "Only check the PostgreSQL schema, because your own tool migrates it. See migrate --print.")
    var noMigrate: Bool = false

    @Option(help: "Whether the day (dmy) or the month (mdy) comes first in dates such as 03/04/2031.")
    var dateOrder: DateOrder?

    @Option(
        help: ArgumentHelp(
            "The file's decimal mark. 3.000 means three with point, and three thousand with comma.",
            valueName: "point|comma"),
        transform: Self.mark)
    var decimalMark: Character?

    @Option(
        help: ArgumentHelp(
            "The time zone, such as Europe/Berlin, for times in opens and closes that have no offset.",
            valueName: "zone"),
        transform: Self.zone)
    var timeZone: ImportZone?

    @Option(
        help: """
            The file's encoding, by its iconv name, such as CP1252 or CP949. You need it unless the file is UTF-8, or UTF-16 \
            with a byte order mark.
            """)
    var encoding: String?

    @Option(
        name: .customLong("column"),
        help: ArgumentHelp(
            """
            Read a column under a different title: item=SKU reads the item from the column titled SKU. An empty \
            title, as in limit=, says that the file does not have the column. You can repeat this option.
            """,
            valueName: "column=title"), transform: ColumnTitle.init)
    var columns: [ColumnTitle] = []

    @Flag(
        name: .customLong("allow-similar-ids"),
        help: "Add items and seats even if they look like other spellings of known ones, such as 1 and 01.")
    var allowsSimilarIDs = false

    @Flag(help: "Apply on_hand even if the same counts were imported before. Use this only if they are correct today.")
    var countAgain = false

    @Option(help: ArgumentHelp("The item of all rows, for a file without the column item.", valueName: "id"))
    var item: String?

    @Flag(
        help:
            "Skip and list the rows that have no item or no count, such as \"not stocked\". Read a negative on_hand as 0."
    )
    var skipUntracked = false

    @Flag(
        help: """
            Import the rows as they are, even if they look like totals, merged cells, sold seats, drafts, or a row with \
            an odd and an even side.
            """)
    var asWritten: Bool = false

    private var titles: [StockColumn: String] {
        Dictionary(columns.map { ($0.column, $0.title) }) { first, _ in first }
    }

    @Sendable private static func mark(_ argument: String) throws -> Character {
        switch argument.lowercased() {
        case "point", "dot", "period", ".": "."
        case "comma", ",": ","
        default: throw ValidationError("Write point or comma.")
        }
    }

    @Sendable private static func zone(_ argument: String) throws -> ImportZone {
        do {
            return try ImportZone(argument)
        } catch {
            throw ValidationError(error.lines[0])
        }
    }

    func validate() throws {
        if item?.allSatisfy(\.isWhitespace) == true { throw ValidationError("--item is empty: pass the item's id.") }
        if let twice = columns.first(where: { titles[$0.column] != $0.title }) {
            throw ValidationError("--column gives two different titles for \(twice.column): remove one.")
        }
    }

    func run() async throws {
        do {
            let stock = try StockFile(
                bytes(), encoding: encoding, dateOrder: dateOrder, timeZone: timeZone, columns: titles,
                item: item?.trimmingCharacters(in: .whitespaces).precomposedStringWithCanonicalMapping,
                skipsUntracked: skipUntracked, asWritten: asWritten, decimalMark: decimalMark, progress: tell)
            for note in stock.notes { tell(note) }
            Console.print(try await apply(stock).joined(separator: "\n"))
        } catch let refusal as ImportRefusal {
            for line in refusal.lines { tell("\(file): \(line)") }
            throw Failure(ExitStatus(code: 65), "nothing was imported")
        }
    }

    private func bytes() throws -> [UInt8] {
        let descriptor = file == "-" ? STDIN_FILENO : open(file, O_RDONLY)
        let unreadable = { (reason: String) in
            Failure(ExitStatus(code: 66), Console.hidingPasswords(in: "\(file) cannot be read: \(reason)"))
        }
        guard descriptor >= 0 else { throw unreadable(String(cString: strerror(errno))) }
        do {
            // Read one extra byte, to detect a file that is too large.
            let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: file != "-")
            return Array(try handle.read(upToCount: StockFile.maximumBytes + 1) ?? Data())
        } catch {
            throw unreadable("it is a folder, or its disk has failed")
        }
    }

    private func apply(_ stock: StockFile) async throws -> [String] {
        let options = StockImport.Options(allowsSimilarIDs: allowsSimilarIDs, countsAgain: countAgain)
        do {
            if noMigrate {
                try await StoreChoice.openAndVerify(store.value, schema: store.schema).close()
            } else if try await isStoreNew() {
                // Check the file before the store is created, so that a refused file leaves no store behind.
                let rehearsal = try StockImport(stock, into: InMemoryReservationStore(), options: options)
                if dryRun {
                    tell("The store does not exist yet: an import would create it.")
                    return try await rehearsal.run(dryRun: true, progress: tell)
                }
                try await rehearsal.check()
            }
            return try await store.with(createsFile: !dryRun) { target in
                if !dryRun, !noMigrate { try await target.migrate() }
                return try await StockImport(stock, into: target, options: options).run(dryRun: dryRun, progress: tell)
            }
        } catch  where !(error is ImportRefusal) {
            // Report the file's own mistakes first, because the user can fix them while the store is unavailable.
            try stock.refusal.throwIfAny()
            throw error
        }
    }

    /// Whether the store lacks its file or its tables, neither of which a dry run may create.
    private func isStoreNew() async throws -> Bool {
        let path = String(store.value.trimmingPrefix("sqlite:"))
        if path != store.value, !FileManager.default.fileExists(atPath: path) {
            // An import does not create a missing folder.
            return FileManager.default.fileExists(atPath: URL(fileURLWithPath: path).deletingLastPathComponent().path)
        }
        do {
            _ = try await store.with(createsFile: false) { try await $0.items(after: nil, limit: 1) }
            return false
        } catch let error as StoreError where error.cause == .missingSchema {
            return true
        }
    }

    private func tell(_ line: String) {
        try? FileHandle.standardError.write(contentsOf: Data("\(line)\n".utf8))
    }
}
