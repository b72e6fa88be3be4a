import Synchronization

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// The tool's output. It is written in whole lines, unbuffered, and without escape codes if it goes to a pipe.
package enum Console {
    private static let quiet: Atomic<Bool> = Atomic(false)

    /// Whether this process leaves out its warnings.
    package static var isQuiet: Bool {
        get { quiet.load(ordering: .relaxed) }
        set { quiet.store(newValue, ordering: .relaxed) }
    }

    /// Writes one line to stderr, prefixed with the tool's name.
    package static func complain(_ sentence: String) {
        write("redislock: \(sentence)\n", to: STDERR_FILENO)
    }

    static func warn(_ sentence: String) {
        if !isQuiet { complain(sentence) }
    }

    /// Does not show the value of the option or variable, because it may have a password.
    package static func warn(ofInvalidUTF8 setting: String) {
        warn(
            "warning: \(setting) is not valid UTF-8, so its invalid bytes are replaced with U+FFFD; values that differ "
                + "only in such bytes count as the same")
    }

    /// Writes lines to stdout. Returns `errno` if that fails, and 0 otherwise.
    @discardableResult
    package static func print(_ text: String) -> Int32 {
        write(text + "\n", to: STDOUT_FILENO)
    }

    /// Whether the output should be coloured.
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

    /// Removes URL passwords from an error message of the argument parser, which may end up in a log. The parser quotes
    /// unexpected arguments, such as B in `--node A B`.
    package static func hidingPasswords(in message: String) -> String {
        CommandLine.arguments.reduce(message) { text, argument in
            guard let scheme = argument.firstRange(of: "://") else { return text }
            // A password in the query may not be percent-encoded, so its end is unknown. Hide the whole URL.
            if argument.lowercased().contains("password=") {
                return text.replacing(argument[scheme.lowerBound...], with: "://***")
            }
            guard let end = argument.lastIndex(of: "@"), scheme.upperBound <= end else { return text }
            return text.replacing(argument[scheme.lowerBound...end], with: "://***@")
        }
    }

    /// The value of an environment variable. An empty value counts as unset and returns `nil`.
    package static func environment(_ name: String) -> String? {
        getenv(name).map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Whether ``environment(_:)`` has to replace invalid bytes of this variable.
    static func hasInvalidUTF8(variable name: String) -> Bool {
        getenv(name).map { String(validatingCString: $0) == nil } ?? false
    }
}

private func systemWrite(_ descriptor: Int32, _ bytes: UnsafeRawPointer?, _ count: Int) -> Int {
    write(descriptor, bytes, count)
}
