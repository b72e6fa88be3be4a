import Foundation
import Synchronization

/// A child process that runs this program in a role. It reads commands and writes replies line by line.
///
/// It exits when its input closes, so it never outlives this process.
final class ContenderProcess: Sendable {
    private let process: Process
    private let input: FileHandle
    private let output: FileHandle
    /// Output that was read but not yet returned.
    private let unread = Mutex(Data())

    /// Starts the process, and waits until it is ready.
    init(_ role: ContenderRole, program: String = ownProgram) throws {
        process = Process()
        let (input, output) = (Pipe(), Pipe())
        process.executableURL = URL(fileURLWithPath: program)
        process.arguments = try role.arguments
        process.standardInput = input
        process.standardOutput = output
        self.input = input.fileHandleForWriting
        self.output = output.fileHandleForReading
        try process.run()
        guard try ask(nil) == "ready" else { throw BenchmarkError("A contending process did not start.") }
    }

    static var ownProgram: String {
        Bundle.main.executablePath ?? CommandLine.arguments[0]
    }

    /// Sends a line. Blocks only if the pipe is full.
    func say(_ line: String) throws {
        try input.write(contentsOf: Data((line + "\n").utf8))
    }

    /// Sends a line, if one is given, and blocks until the reply arrives.
    @discardableResult
    func ask(_ line: String?) throws -> String {
        if let line { try say(line) }
        return try unread.withLock { unread in
            while true {
                if let end = unread.firstIndex(of: UInt8(ascii: "\n")) {
                    let answer = String(decoding: unread[..<end], as: UTF8.self)
                    unread = Data(unread[(end + 1)...])
                    guard !answer.hasPrefix("failed ") else { throw BenchmarkError(String(answer.dropFirst(7))) }
                    return answer
                }
                let more = output.availableData
                guard !more.isEmpty else {
                    throw BenchmarkError("A contending process ended before it had answered.")
                }
                unread += more
            }
        }
    }

    /// Kills the process, so that it cannot release its locks, and waits for its exit.
    func kill() {
        if process.isRunning { Foundation.kill(process.processIdentifier, SIGKILL) }
        process.waitUntilExit()
    }

    /// Closes the process's input, and waits for its exit.
    func end() {
        try? input.close()
        process.waitUntilExit()
    }
}
