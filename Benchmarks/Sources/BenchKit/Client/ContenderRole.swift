import Foundation

/// The role of a child process of the harness.
enum ContenderRole: Sendable, Equatable, Codable {
    /// Takes part in a contest. It answers `go SECONDS FILE` with `done CPU` once it has written its holds to the file.
    case contest(Contest, urls: [String], isPrivate: Bool)
    /// `wait NAME` waits for a lock, and answers with the time of the grant. `hold NAME` takes a lock and keeps it
    /// until the process is killed.
    case wait(url: String)
    /// Runs many waiting tasks. The commands are `start`, `sleep` (tasks without a lock), `spend SECONDS` (reports the
    /// processor time), `memory` and `cancel` (reports how long cancellation took).
    case crowd(prefix: String, names: Int, tasks: Int, url: String)
    /// Delays the traffic to and from these ports.
    case relay(ports: [Int], delay: Duration)

    private static let mark = "--as-contender"

    var arguments: [String] {
        get throws { [Self.mark, String(decoding: try JSONEncoder().encode(self), as: UTF8.self)] }
    }

    /// Returns `nil` if the arguments name no role.
    init?(arguments: [String]) throws {
        guard arguments.count == 2, arguments[0] == Self.mark else { return nil }
        self = try JSONDecoder().decode(Self.self, from: Data(arguments[1].utf8))
    }
}
