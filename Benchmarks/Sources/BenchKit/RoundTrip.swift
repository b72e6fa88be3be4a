import ArgumentParser
import CRawRedis

/// The network distance to the servers.
struct RoundTrip: Sendable, Equatable, Codable {
    /// The delay that the relay added, or zero without a relay.
    var added: Duration
    /// The median time of a `PING` to the first node.
    var microseconds: Double

    /// The default delays of the main lock workloads.
    static let defaults: [Duration] = [.zero, .microseconds(300), .milliseconds(2)]
}

extension RoundTrip {
    init(to servers: Servers) async throws {
        added = servers.delay
        microseconds = try await onThread {
            let connection = try RawConnection(servers.endpoints[0])
            let times = try (0..<51).map { _ in
                let start = raw_now_ns()
                try connection.query(["PING"])
                return Double(raw_now_ns() - start) / 1000
            }
            return times.sorted()[times.count / 2]
        }
    }

    /// Parses a value of `--round-trip`.
    static func parse(_ text: String) throws -> Duration {
        if text == "0" { return .zero }
        let units: [Substring: Double] = ["us": 1, "ms": 1e3, "s": 1e6]
        let digits = text.prefix { $0.isNumber || $0 == "." }
        guard let number = Double(digits), let unit = units[text.dropFirst(digits.count)], number * unit <= 100_000
        else { throw ValidationError("Expected 0, or a duration of at most 100ms, such as 300us or 2ms.") }
        return .microseconds(Int((number * unit).rounded()))
    }
}
