import Foundation
import ReservationServiceKit
import TestSupport

/// One service process on its own port. It can be killed and paused, and it exits when this program does.
final class ServiceProcess: Sendable {
    let name: String
    let url: String
    private let supervisor: ProcessSupervisor
    private let program: String
    private let arguments: [String]

    init(_ name: String, program: String, arguments: [String]) throws {
        let port = try LoopbackPort.findFree()
        self.name = name
        url = "http://127.0.0.1:\(port)"
        self.program = program
        self.arguments = ["serve", "--demo", "--port", "\(port)", "--log-level", "warning"] + arguments
        supervisor = try ProcessSupervisor(folder: try makeTemporaryDirectory("service"))
    }

    /// Returns once the process listens. Retries while another process has taken its port.
    func start() async throws {
        try await waitUntil("\(name) listens at \(url)", within: .seconds(120)) { try await self.startOnce() }
    }

    private func startOnce() async throws -> Bool {
        try await RedisTestServer.blocking { [supervisor, program, arguments] in
            try supervisor.start("/usr/bin/env", ["RESERVATION_BACKEND_TOKEN=\(Backend.token)", program] + arguments)
            let limit = ContinuousClock.now + .seconds(120)
            while try supervisor.waitForExit(within: .milliseconds(20)) == nil {
                guard ContinuousClock.now < limit else {
                    throw TestSupportError("The service neither listens nor ends.")
                }
                if try readText("\(supervisor.folder)/log").contains("Listening on ") { return true }
            }
            let log = try readText("\(supervisor.folder)/log")
            guard log.contains("choose another port") else { throw TestSupportError("The service ended:\n\(log)") }
            return false
        }
    }

    /// Sends SIGKILL, and waits for the process to exit.
    func kill() async throws {
        try await RedisTestServer.blocking { [supervisor, name] in
            try supervisor.signal("KILL")
            guard try supervisor.waitForExit(within: .seconds(30)) != nil else {
                throw TestSupportError("\(name) survives SIGKILL.")
            }
        }
    }

    /// Freezes the process for `duration`, wherever it is.
    func pause(for duration: Duration) async throws {
        try supervisor.signal("STOP")
        try await Task.sleep(for: duration)  // sleep: the process stays frozen until its locks have expired
        try supervisor.signal("CONT")
    }

    func end() { supervisor.close() }

    /// The process's log since it was last started.
    var log: String { (try? readText("\(supervisor.folder)/log")) ?? "" }
}
