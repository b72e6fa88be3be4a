import Foundation

/// A child process's connection to the harness that started it.
///
/// `Benchmarks/Against` builds this folder with the library of other commits, so the folder must not depend on the rest
/// of the harness.
enum Harness {
    /// Runs the role that the command line names, and then ends the process. Returns only if it names no role.
    static func serve(_ play: @Sendable (ContenderRole) async throws -> Void) async {
        do {
            guard let role = try ContenderRole(arguments: Array(CommandLine.arguments.dropFirst())) else { return }
            try await play(role)
        } catch {
            say("failed \(error)")
        }
        // exit() might wait for the thread that reads standard input.
        _exit(1)
    }

    static func say(_ line: String) {
        FileHandle.standardOutput.write(Data((line + "\n").utf8))
    }

    /// Returns the lines that the harness sends. Call it only once.
    ///
    /// The process exits when its input closes: the harness is gone, and the rest of a round would only load the
    /// servers. Any locks that are still held then expire.
    static func lines() -> AsyncStream<String> {
        AsyncStream { lines in
            Thread.detachNewThread {
                while let line = readLine() { lines.yield(line) }
                _exit(0)
            }
        }
    }
}
