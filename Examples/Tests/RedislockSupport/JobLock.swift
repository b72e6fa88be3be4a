import TestSupport
import Testing

/// Runs redislock command lines against the lock "job" on a private server.
package struct JobLock: Sendable {
    package let server: RedisTestServer

    package var environment: [String: String] { ["REDISLOCK_NODES": server.url, "SHELL": "/bin/sh"] }

    package static func with(_ body: (JobLock) async throws -> Void) async throws {
        try await RedisTestServer.with { try await body(JobLock(server: $0)) }
    }

    package func ask(_ line: String) async throws -> Tool.Finished {
        try await Tool.run(.path(Tool.path), words(line), environment: environment)
    }

    package func run(_ options: String, _ script: String = "true") async throws -> Tool.Finished {
        try await Tool.run(
            .path(Tool.path), words("run \(options)") + ["-c", script], environment: environment)
    }

    /// Starts a holder, passes its token to `body`, and then terminates it with SIGTERM.
    package func hold(_ options: String, _ body: (String) async throws -> Void) async throws {
        let arguments =
            words("run \(options)") + ["-c", "echo $REDISLOCK_FENCING_TOKEN; exec sleep 600"]
        let holder = try await Tool.run(arguments: arguments, environment: environment) { running, lines in
            if let token = try await lines.next() { try await body(token) }
            try running.send(.terminate)
        }
        #expect(holder.status == 143, "\(holder)")
    }

    package func waitForQueue(of count: Int) async throws {
        try await waitUntil("\(count) waiters are queued") {
            try await ask("status").output.contains(", \(count) waiting")
        }
    }

    private func words(_ line: String) -> [String] {
        "\(line) --key job".split(separator: " ").map(String.init)
    }
}
