import Foundation
import Metrics
import RedislockKit
import Reservations
import Subprocess

#if canImport(System)
    import System
#else
    import SystemPackage
#endif

/// Suspends a holder until its lease has expired, lets another holder write, and checks that the late write is refused.
package struct StaleFenceDrill: Sendable {
    package struct Report: Sendable {
        /// The paused holder's first token.
        package let staleToken: Int64
        /// The greater token of the write that happened during the pause.
        package let winningToken: Int64
        /// How often the row refused the paused holder.
        package let refused: Int
        /// The paused holder's next token, which is greater than both.
        package let secondToken: Int64
    }

    let shop: Shop
    let item: String
    let program: String?

    /// - Parameter program: The path of `reservation-service`, or `nil` for this executable.
    package init(_ shop: Shop, item: String, program: String? = nil) {
        self.shop = shop
        self.item = item
        self.program = program
    }

    package func run() async throws -> Report {
        guard let program = program ?? Bundle.main.executablePath else {
            throw RushFailure(
                "cannot start the paused holder, because the path of this program's executable is unknown")
        }
        let schema = shop.settings.schema.map { ["--schema=\($0)"] } ?? []
        // Pass the fleet's settings. A process that does not know that a node is durable would quarantine it after a
        // restart, for all clients.
        let arguments =
            ["paused-holder", "--item", item, "--prefix=\(shop.settings.prefix)"] + shop.settings.nodes.arguments
            + schema
        var options = PlatformOptions()
        options.teardownSequence = [.send(signal: .kill, allowedDurationToNextStep: .seconds(1))]
        let report = try await Subprocess.run(
            .path(FilePath(program)), arguments: Arguments(arguments),
            // The URLs are not passed as arguments, because a password would show in the process list.
            environment: FleetVariables.cleared.updating([
                "RESERVATION_STORE": shop.settings.store, "REDISLOCK_NODES": shop.settings.nodes.environmentValue,
            ]),
            platformOptions: options,
            input: .none, output: .sequence, error: .combinedWithOutput
        ) { execution in
            var staleToken: Int64 = 0
            var winningToken: Int64 = 0
            var lastWords = "(no output)"
            for try await line in execution.standardOutput.strings() {
                let words = line.split(whereSeparator: \.isWhitespace)
                switch words.first {
                case "PAUSED":
                    staleToken = Int64(words.dropFirst().first ?? "") ?? 0
                    // This write waits until the paused holder's lease has expired.
                    winningToken = try await writeMeanwhile()
                    try execution.send(signal: .resume)
                case "HELD" where words.count == 3:
                    return Report(
                        staleToken: staleToken, winningToken: winningToken, refused: Int(words[2]) ?? 0,
                        secondToken: Int64(words[1]) ?? 0)
                case nil: break
                default: lastWords = line.trimmingCharacters(in: .whitespacesAndNewlines)
                }
            }
            throw RushFailure("the paused holder exited before it had finished. Its last output was: \(lastWords)")
        }.closureResult
        // The paused holder belongs to this service, so add its refused writes to our counters.
        Counter(label: "reservations_stale_fences_total").increment(by: report.refused)
        shop.observer.counters.count(item) { $0.staleFences += report.refused }
        return report
    }

    private func writeMeanwhile() async throws -> Int64 {
        let notes = RequestNotes()
        let holder = "drill-\(UUID().uuidString)"
        let held = try await RequestNotes.$current.withValue(notes) {
            try await outlastingStalls {
                try await shop.service.reserve([Line(.counted(item))], for: holder, key: "drill")
            }
        }
        try await shop.service.cancel(held.id, for: holder)
        return notes.values.fencingToken ?? 0
    }
}
