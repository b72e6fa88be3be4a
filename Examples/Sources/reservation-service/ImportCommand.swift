import ArgumentParser
import Foundation
import RedislockKit
import ReservationServiceKit
import Reservations

extension DateOrder: ExpressibleByArgument {}

struct ImportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Sets the stock to what a CSV file says: all of it, or nothing.",
        discussion: """
            The columns are item, name, seat, night, capacity, limit and strategy. A row
            with a seat is a seat, one with a night a room's night, any other counted
            stock. Capacities are set, not added; what the file does not list is kept.
            At most \(Inventory.maximumLevels) rows and \(StockFile.maximumBytes >> 20) MiB.

            EXIT STATUS
              0   done
              64  bad arguments
              65  the file is refused: one line for each cause on stderr
              66  the file cannot be read
              69  the store cannot be reached
              75  the store is busy: try again
              78  the store refuses to work until a setting is changed
            """)

    @Argument(help: "The CSV file; - for standard input.")
    var file: String

    @OptionGroup var store: StoreOption

    @Flag(help: "Report what would change, and change nothing.")
    var dryRun = false

    @Option(help: "Whether the day or the month comes first in 03/04/2031.")
    var dateOrder: DateOrder?

    @Option(help: "The file's encoding, as iconv names it. UTF-8, UTF-16, CP949 and CP1252 are recognized without it.")
    var encoding: String?

    func run() async throws {
        do {
            // Before the store is opened, so that a refused file leaves none behind.
            let stock = try StockFile(bytes(), encoding: encoding, dateOrder: dateOrder, progress: tell)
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
            // One byte more shows that it is too large.
            let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: file != "-")
            return Array(try handle.read(upToCount: StockFile.maximumBytes + 1) ?? Data())
        } catch {
            throw unreadable("it is a folder, or its disk has failed")
        }
    }

    private func apply(_ stock: StockFile) async throws -> [String] {
        let report = { (target: any ReservationStore) in
            try await StockImport(stock, into: target).run(dryRun: dryRun, progress: tell)
        }
        if dryRun, try await isStoreNew() {
            tell("The store does not exist yet: an import would make it.")
            return try await report(InMemoryReservationStore())
        }
        return try await store.with(createsFile: !dryRun) { target in
            if !dryRun { try await target.migrate() }
            return try await report(target)
        }
    }

    /// Whether it has no file or no tables, neither of which a dry run may make.
    private func isStoreNew() async throws -> Bool {
        let path = String(store.value.trimmingPrefix("sqlite:"))
        if path != store.value, !FileManager.default.fileExists(atPath: path) {
            // An import makes no folder.
            return FileManager.default.fileExists(atPath: URL(fileURLWithPath: path).deletingLastPathComponent().path)
        }
        do {
            _ = try await store.with(createsFile: false) { try await $0.items(after: nil, limit: 1) }
            return false
        } catch let error as StoreError where error.message.contains(#/no schema yet|schema is missing/#) {
            return true
        }
    }

    private func tell(_ line: String) {
        try? FileHandle.standardError.write(contentsOf: Data("\(line)\n".utf8))
    }
}
