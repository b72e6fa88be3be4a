#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// Where the tool writes: whole lines, unbuffered, never an escape code into a pipe.
package enum Console {
    /// Writes one line that says why, with the tool's name in front.
    package static func complain(_ sentence: String) {
        write("redislock: \(sentence)\n", to: STDERR_FILENO)
    }

    /// Writes lines to stdout. Answers `errno` if that fails.
    @discardableResult
    package static func print(_ text: String) -> Int32 {
        write(text + "\n", to: STDOUT_FILENO)
    }

    /// Whether colours would be seen.
    package static var isTerminal: Bool {
        isatty(STDOUT_FILENO) == 1 && getenv("NO_COLOR") == nil
    }

    @discardableResult
    private static func write(_ text: String, to descriptor: Int32) -> Int32 {
        var bytes = Array(text.utf8)[...]
        while !bytes.isEmpty {
            let count = bytes.withUnsafeBytes { systemWrite(descriptor, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return errno }
            bytes = bytes.dropFirst(count)
        }
        return 0
    }

    /// What a parser of arguments says, which repeats those that it has no use for, such as B in `--node A B`. It is for logs, so without
    /// the passwords in their URLs.
    package static func hidingPasswords(in message: String) -> String {
        CommandLine.arguments.reduce(message) { text, argument in
            guard let scheme = argument.firstRange(of: "://") else { return text }
            // Nobody knows where a password among the parameters ends, if it is not percent-encoded.
            if argument.lowercased().contains("password=") {
                return text.replacing(argument[scheme.lowerBound...], with: "://***")
            }
            guard let end = argument.lastIndex(of: "@"), scheme.upperBound <= end else { return text }
            return text.replacing(argument[scheme.lowerBound...end], with: "://***@")
        }
    }

    /// The value of an environment variable. `nil` also when it is empty, for then nobody has filled it in.
    package static func environment(_ name: String) -> String? {
        getenv(name).map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 }
    }
}

private func systemWrite(_ descriptor: Int32, _ bytes: UnsafeRawPointer?, _ count: Int) -> Int {
    write(descriptor, bytes, count)
}
