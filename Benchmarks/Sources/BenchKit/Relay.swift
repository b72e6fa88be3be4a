import CRelay
import Foundation

/// Adds latency to servers on loopback. It runs as a separate process, so that its time is not counted as the client's.
enum Relay {
    /// Passes `body` a relay port for each of `ports`, which adds `delay` to a round trip. Without a delay, it passes
    /// `ports` unchanged.
    static func with<Result>(
        _ ports: [Int], adding delay: Duration, program: String = ContenderProcess.ownProgram,
        isolation: isolated (any Actor)? = #isolation, _ body: ([Int]) async throws -> Result
    ) async throws -> Result {
        guard delay > .zero else { return try await body(ports) }
        let process = try await onThread { try ContenderProcess(.relay(ports: ports, delay: delay), program: program) }
        defer { process.end() }
        let answer = try await onThread { try process.ask(nil) }
        return try await body(answer.split(separator: " ").compactMap { Int($0) })
    }

    /// Runs in the child process: prints the relay's ports, and relays until the harness is gone.
    static func serve(_ ports: [Int], adding delay: Duration) async throws {
        let routes = try ports.map { port in
            var route = relay_route(listener: -1, port: 0, target_port: CInt(port))
            guard relay_listen(&route) == 0 else { throw failure() }
            return (listener: route.listener, port: route.port, target: route.target_port)
        }
        Harness.say("ready")
        Harness.say(routes.map { "\($0.port)" }.joined(separator: " "))
        _ = Harness.lines()
        try await onThread {
            let all = routes.map { relay_route(listener: $0.listener, port: $0.port, target_port: $0.target) }
            relay_run(all, CInt(all.count), delay.nanoseconds / 2)
            let error: BenchmarkError = failure()
            // The harness has stopped reading this process's output.
            FileHandle.standardError.write(Data("\(error)\n".utf8))
            throw error
        }
    }

    private static func failure() -> BenchmarkError {
        BenchmarkError("The relay has failed: \(String(cString: strerror(errno))).")
    }
}
