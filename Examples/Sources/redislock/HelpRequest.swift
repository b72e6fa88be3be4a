import ArgumentParser
import RedislockKit

/// The parser accepts `-h` and `--version` anywhere, and exits with status 0. Without this check, a job that has them
/// among its own arguments would be skipped silently.
enum HelpRequest {
    /// Returns an error message if the arguments are more than a request for help, and `nil` otherwise.
    static func flaw(in arguments: [String], of subcommand: (any ParsableCommand.Type)?) -> String? {
        if arguments.first == "help" { return nil }
        var optionsWithValue = subcommand.map(options) ?? []
        optionsWithValue.insert("--generate-completion-script")
        var words = arguments[...]
        while let word = words.popFirst() {
            if word == "--" && !words.isEmpty || word == "-c" || word.hasPrefix("--command") {
                return
                    "the command was not run, because -h, --help or --version is among the options; put all arguments "
                    + "of the command after --, and name a server with --node"
            }
            if optionsWithValue.contains(word) {
                words = words.dropFirst()
            } else if !word.hasPrefix("-"), word != subcommand?.configuration.commandName {
                return "unexpected argument '\(word)'; to run a command, write redislock run --key NAME -- COMMAND"
            }
        }
        return nil
    }

    /// Extracts the options from the help text, because the parser has no public list of them.
    private static func options(of command: any ParsableCommand.Type) -> Set<String> {
        let lines = command.helpMessage(columns: 200).matches(of: /\n  ((?:-[\w-]+, )*-[\w-]+) </)
        return Set(lines.flatMap { $0.1.split(separator: ", ").map(String.init) })
    }
}
