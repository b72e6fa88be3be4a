import Foundation

/// Runs another program to completion, and waits for it on a separate thread.
enum Program {
    /// Returns the program's standard output and standard error.
    ///
    /// - Throws: if the program fails. The error includes its output.
    static func run(_ path: String, _ arguments: [String]) async throws -> String {
        try await onThread {
            let process = Process()
            let output = Pipe()
            process.executableURL = URL(fileURLWithPath: path)
            process.arguments = arguments
            process.standardInput = FileHandle.nullDevice
            process.standardOutput = output
            process.standardError = output
            try process.run()
            // Foundation keeps a pipe open that is used for both streams, so the read would never see the end.
            try output.fileHandleForWriting.close()
            let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
            process.waitUntilExit()
            guard process.terminationStatus == 0 else {
                throw BenchmarkError("\(path) ended with status \(process.terminationStatus): \(text)")
            }
            return text
        }
    }
}
