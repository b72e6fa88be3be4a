import Foundation
import Synchronization

/// The parent process, which is at the other end of standard input.
enum Parent {
    private static let end = Atomic(false)

    /// Whether the parent has asked this process to finish and exit.
    static var wantsAnEnd: Bool { end.load(ordering: .relaxed) }

    /// Exits when the parent does. The kernel closes the pipe however the parent ends.
    static func follow() {
        Thread.detachNewThread {
            var byte: UInt8 = 0
            while true {
                // Foundation's FileHandle would crash the process if a signal interrupted the read.
                let count = read(STDIN_FILENO, &byte, 1)
                if count > 0 { end.store(true, ordering: .relaxed) }
                if count == 0 || count < 0 && errno != EINTR { exit(3) }
            }
        }
    }
}

/// Writes one line without buffering, because the reader may kill this process right afterwards.
func say(_ line: String) {
    try? FileHandle.standardOutput.write(contentsOf: Data((line + "\n").utf8))
}

/// `--name value` pairs.
struct Options {
    private var values: [String: String] = [:]

    init(_ arguments: ArraySlice<String>) throws {
        var rest = arguments
        while let name = rest.popFirst() {
            guard name.hasPrefix("--"), let value = rest.popFirst() else { throw UsageError(description: name) }
            values[String(name.dropFirst(2))] = value
        }
    }

    subscript(name: String) -> String? { values[name] }

    func number(_ name: String, _ otherwise: Int) throws -> Int {
        guard let text = values[name] else { return otherwise }
        guard let number = Int(text), number > 0 else { throw UsageError(description: "--\(name) \(text)") }
        return number
    }
}

struct UsageError: Error, CustomStringConvertible {
    let description: String
}
