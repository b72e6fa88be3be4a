import Foundation

/// The harness, as a process that it has started sees it.
///
/// `Benchmarks/Against` builds this folder with the library of other commits, so it uses nothing else of the harness.
enum Harness {
    /// Plays the role that the command line asks for, to this process's end. Returns if it asks for none.
    static func serve(_ play: @Sendable (ContenderRole) async throws -> Void) async {
        do {
            guard let role = try ContenderRole(arguments: Array(CommandLine.arguments.dropFirst())) else { return }
            try await play(role)
        } catch {
            say("failed \(error)")
        }
        // Not by exit(), which may wait for the thread that reads.
        _exit(1)
    }

    static func say(_ line: String) {
        FileHandle.standardOutput.write(Data((line + "\n").utf8))
    }

    /// What the harness says, line by line. To be asked for once.
    ///
    /// At its end this process ends, too, whatever it does: the harness has gone, and the rest of a round would only load the
    /// servers. What is held then expires.
    static func lines() -> AsyncStream<String> {
        AsyncStream { lines in
            Thread.detachNewThread {
                while let line = readLine() { lines.yield(line) }
                _exit(0)
            }
        }
    }
}
