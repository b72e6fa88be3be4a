import Foundation
import Synchronization

/// This program once more, as one of several processes: it is told what to do line by line, and answers so.
///
/// It ends as soon as its input does, and so with this process, however that ends.
final class ContenderProcess: Sendable {
    private let process: Process
    private let input: FileHandle
    private let output: FileHandle
    /// Read and not asked for yet.
    private let unread = Mutex(Data())

    /// Starts it, and waits until it is ready.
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

    /// Says a line. Blocks no longer than a pipe does.
    func say(_ line: String) throws {
        try input.write(contentsOf: Data((line + "\n").utf8))
    }

    /// Says a line, if there is one, and waits for the answer; it blocks.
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

    /// Ends it without a moment to give anything back, and waits for that.
    func kill() {
        if process.isRunning { Foundation.kill(process.processIdentifier, SIGKILL) }
        process.waitUntilExit()
    }

    /// Lets it end, and waits for that.
    func end() {
        try? input.close()
        process.waitUntilExit()
    }
}
