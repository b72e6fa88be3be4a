import Foundation

/// What a process that the harness starts is for.
enum ContenderRole: Sendable, Equatable, Codable {
    /// Takes part in a contest: `go SECONDS FILE`, answered by `done CPU` when its holds are in the file.
    case contest(Contest, urls: [String], isPrivate: Bool)
    /// Waits for a name: `wait NAME`, answered by when it got it. Or takes one and keeps it, to be killed: `hold NAME`.
    case wait(url: String)
    /// Many tasks wait: `start` (or `sleep`: without a lock), `spend SECONDS` (its processor time), `memory`, `cancel`
    /// (how long that took).
    case crowd(prefix: String, names: Int, tasks: Int, url: String)
    /// Delays what goes to these ports, and what comes back.
    case relay(ports: [Int], delay: Duration)

    private static let mark = "--as-contender"

    var arguments: [String] {
        get throws { [Self.mark, String(decoding: try JSONEncoder().encode(self), as: UTF8.self)] }
    }

    /// `nil` when the arguments ask for no role.
    init?(arguments: [String]) throws {
        guard arguments.count == 2, arguments[0] == Self.mark else { return nil }
        self = try JSONDecoder().decode(Self.self, from: Data(arguments[1].utf8))
    }
}
