import Foundation

/// Another program, run to its end on a thread of its own.
enum Program {
    /// What it has printed, on both streams.
    ///
    /// - Throws: when it fails, with what it has printed.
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
            // Foundation keeps it open when it is used twice, and then there is no end of file.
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
