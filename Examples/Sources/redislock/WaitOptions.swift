import ArgumentParser
import RedislockKit

/// How long `acquire` and `release` wait.
struct WaitOptions: ParsableArguments {
    @Option(
        name: [.customShort("w", allowingJoined: true), .customLong("wait"), .customLong("timeout")],
        help: ArgumentHelp("How long to wait. The default is the same as for run.", valueName: "duration"),
        transform: duration)
    var wait: Duration?

    @Flag(name: [.customShort("n"), .customLong("nonblock")], help: "Do not wait. This is the same as --wait 0.")
    var triesOnce: Bool = false

    /// `nil` for the default.
    var limit: Duration? { triesOnce ? .zero : wait }

    func validate() throws {
        guard wait ?? .zero <= .seconds(365 * 86_400) else {
            throw ValidationError("--wait must be at most a year (8760h)")
        }
        guard !triesOnce || wait == nil else { throw ValidationError("-n and --wait cannot be combined") }
    }
}
