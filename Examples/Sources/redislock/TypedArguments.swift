import ArgumentParser

/// This process's arguments, before the parser gets them.
struct TypedArguments {
    /// A line with more words that belong to no option is refused without the parser, which takes quadratic time.
    private static let strayLimit: Int = 100

    private let words: [String] = Array(CommandLine.arguments.dropFirst())

    /// The words before `--`.
    private var options: ArraySlice<String> { words.prefix { $0 != "--" } }

    /// Leaves out the arguments of the command after `--`, which `run` reads as bytes.
    func forParser() throws(ValidationError) -> [String] {
        let parsed: ArraySlice<String> = options.contains("run") ? words.prefix(options.count + 2) : words[...]
        let strays: Int = zip(parsed, parsed.dropFirst()).count { !$0.hasPrefix("-") && !$1.hasPrefix("-") }
        guard strays <= Self.strayLimit else {
            throw ValidationError(
                "more than \(Self.strayLimit) arguments belong to no option; to run a command, write "
                    + "redislock run --key NAME -- COMMAND")
        }
        return Array(parsed)
    }

    /// The options whose values are not valid UTF-8. The parser gets U+FFFD in place of the invalid bytes.
    var repairedOptions: [String] {
        options.indices.filter(isRepaired).map { index in
            let isJoined: Bool = index == 0 || words[index].hasPrefix("--")
            return isJoined ? String(words[index].prefix { $0 != "=" }) : words[index - 1]
        }
    }

    private func isRepaired(_ index: Int) -> Bool {
        CommandLine.unsafeArgv[index + 1].map { String(validatingCString: $0) == nil } ?? false
    }
}
