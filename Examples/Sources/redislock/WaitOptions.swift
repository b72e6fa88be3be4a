import ArgumentParser
import RedislockKit

/// How long `acquire` and `release` wait.
struct WaitOptions: ParsableArguments {
    @Option(
        name: [.customShort("w", allowingJoined: true), .customLong("wait"), .customLong("timeout")],
        help: ArgumentHelp("How long to wait, or forever. The default is the same as for run.", valueName: "duration"),
        transform: waitLimit)
    var wait: Duration?

    @Flag(name: [.customShort("n"), .customLong("nonblock")], help: "Do not wait. This is the same as --wait 0.")
    var triesOnce: Bool = false

    /// `nil` for the default.
    var limit: Duration? { triesOnce ? .zero : wait }

    func validate() throws {
        guard !triesOnce || wait == nil else { throw ValidationError("-n and --wait cannot be combined") }
    }
}

/// Parses the value of `--wait`.
func waitLimit(_ text: String) throws -> Duration {
    if text.lowercased() == "forever" { return .forever }
    let limit: Duration = try duration(text)
    guard limit <= .seconds(365 * 86_400) else {
        throw ValidationError("--wait must be at most a year (8760h), or forever")
    }
    return limit
}
