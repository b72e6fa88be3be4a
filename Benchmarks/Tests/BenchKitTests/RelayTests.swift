import TestSupport
import Testing

@testable import BenchKit

/// Tests the relay of `--round-trip` in front of real servers.
@Suite(.timeLimit(.minutes(5))) struct RelayTests {
    /// Runs `body` with two servers, and an endpoint for each that leads through one relay.
    private static func with(
        adding delay: Duration = .milliseconds(1), _ body: (Servers, [Endpoint]) async throws -> Void
    ) async throws {
        let servers = try await Servers.start(2)
        defer { servers.cleanUp() }
        let program = try SupervisedProcess.sibling("redis-locks-bench")
        try await Relay.with(servers.endpoints.map(\.port), adding: delay, program: program) { ports in
            try await body(servers, try ports.map { try Endpoint("redis://127.0.0.1:\($0)") })
        }
    }

    @Test func `a round trip through the relay takes at least the added delay`() async throws {
        try await Self.with(adding: .milliseconds(4)) { _, relayed in
            // A lower bound, which holds however slow the machine is.
            let roundTrip = try await RoundTrip(to: .given([relayed[0].url]))
            #expect(roundTrip.microseconds >= 4000)
        }
    }

    @Test func `the relay delivers a value larger than a socket buffer intact to the right server`() async throws {
        try await Self.with { servers, relayed in
            let value = (0..<1_000_000).map { "\($0)" }.joined(separator: ",")
            let connection = try RawConnection(relayed[1])
            try connection.query(["SET", "key", value])
            let isSame = try connection.query(["GET", "key"]) == value
            #expect(isSame)
            #expect(try servers.endpoints.map { try RawConnection($0).query(["EXISTS", "key"]) } == ["0", "1"])
        }
    }

    @Test func `the relay carries more connections than one fd_set has room for`() async throws {
        try await Self.with { _, relayed in
            let connections = try (0..<600).map { _ in try RawConnection(relayed[0]) }
            let replies = try connections.map { try $0.query(["PING"]) }
            #expect(replies.allSatisfy { $0 == "PONG" })
        }
    }

    @Test func `a stopped server does not block the relay for another server`() async throws {
        try await Self.with { servers, relayed in
            let stuck = try RawConnection(relayed[0], patience: .milliseconds(100))
            try servers.pause(0)
            let value = String(repeating: "x", count: 20_000_000)
            #expect(throws: BenchmarkError.self) { try stuck.query(["SET", "key", value]) }
            #expect(try RawConnection(relayed[1]).query(["PING"]) == "PONG")
        }
    }

    @Test func `when one side closes, the relay delivers its last bytes and closes the other side`() async throws {
        try await Self.with { servers, relayed in
            let connection = try RawConnection(relayed[0])
            #expect(try connection.query(["QUIT"]) == "OK")
            let error = #expect(throws: BenchmarkError.self) { try connection.query(["PING"]) }
            #expect(error?.description.contains("in time") == false)
            try RawConnection(relayed[1]).query(["PING"])
            let watcher = try RawConnection(servers.endpoints[1])
            try await waitUntil("only the watcher is connected") {
                try watcher.query(["CLIENT", "LIST"]).split(separator: "\n").count == 1
            }
        }
    }
}
