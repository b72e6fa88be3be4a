@_spi(Redislock) import RedisLocks
import RedislockKit
import Subprocess
import TestSupport

#if canImport(System)
    import System
#else
    import SystemPackage
#endif

/// Runs the built redislock executable as a subprocess.
package enum Tool {
    package struct Finished: Sendable {
        /// The status as a shell reports it: 128 + n after signal n.
        package var status: Int32
        package var output: String
        package var errors: String
        /// Whether a signal ended the program itself.
        package var wasSignalled: Bool

        package var errorLines: [Substring] { errors.split(separator: "\n") }
        /// The lines of stderr without the warnings about failing servers.
        package var reasons: [Substring] { errorLines.filter { !$0.hasPrefix("redislock: warning: ") } }
    }

    /// A program that still runs.
    package struct Running {
        package let pid: Int32
        package let send: (Signal) throws -> Void
    }

    package typealias Lines = SubprocessOutputSequence.StringSequence<UTF8>.AsyncIterator

    /// The build puts the executable next to the test bundle.
    package static let path: FilePath = {
        do {
            return try FilePath(SupervisedProcess.sibling("redislock"))
        } catch {
            fatalError("\(error)")
        }
    }()

    /// Generous timeouts for a shell command line. A busy machine may exceed the default of half a second per request.
    package static let patience = "--ttl 55s --node-timeout 15s --connect-timeout 20s"
    /// Generous timeouts with a shorter ttl, for a test that waits for a renewal.
    package static let renewing = "--ttl 15s --node-timeout 4s --connect-timeout 20s"

    /// Adds generous timeouts that fit the test's ttl. The test's own options come later, and override them.
    package static func patient(_ arguments: [String]) -> [String] {
        guard let command = arguments.first,
            ["run", "status", "break", "init", "leader", "list", "forget", "acquire", "release"].contains(command)
        else {
            return arguments
        }
        let options = arguments.prefix { $0 != "--" }
        // No server listens at these addresses, so longer timeouts would not help.
        if options.contains(where: { $0.hasSuffix("127.0.0.1:1") || $0.hasSuffix("/none") }) { return arguments }
        func duration(of flag: String) -> Duration? {
            zip(options, options.dropFirst()).reversed().first { $0.0 == flag }
                .flatMap { try? DurationArgument.parse($0.1) }
        }
        var added = ["--connect-timeout", "20s"]
        if command == "run" || command == "acquire", let ttl = duration(of: "--ttl") {
            added += ["--node-timeout", "\(Int(min(ttl * 3 / 10, .seconds(15)) / .milliseconds(1)))ms"]
        } else if command == "run", duration(of: "--maximum-ttl") == nil, duration(of: "--maximum-hold") == nil {
            added = patience.split(separator: " ").map(String.init)
        }
        return [command] + added + arguments.dropFirst()
    }

    /// Runs redislock until it exits.
    package static func run(
        _ arguments: String..., environment: [String: String] = [:], input: String = ""
    ) async throws -> Finished {
        try await run(.path(path), arguments, environment: environment, input: input)
    }

    /// Runs the words of a command line against the servers at `url`.
    package static func ask(_ line: String, on url: String) async throws -> Finished {
        try await run(.path(path), line.split(separator: " ").map(String.init), environment: ["REDISLOCK_NODES": url])
    }

    /// Runs any program until it exits.
    package static func run(
        _ program: Executable, _ arguments: [String], environment: [String: String] = [:], input: String = ""
    ) async throws -> Finished {
        let result = try await Subprocess.run(
            program, arguments: Arguments(program == .path(path) ? patient(arguments) : arguments),
            environment: inherited(environment),
            input: .string(input), output: .string(limit: 1 << 20), error: .string(limit: 1 << 20))
        return Finished(
            status: result.terminationStatus.asInShell, output: result.standardOutput, errors: result.standardError,
            wasSignalled: !result.terminationStatus.isExit)
    }

    /// Runs redislock concurrently with `body`, which can read its output line by line.
    @discardableResult
    package static func run(
        _ arguments: String..., environment: [String: String] = [:],
        beside body: (Running, inout Lines) async throws -> Void
    ) async throws -> Finished {
        try await run(arguments: arguments, environment: environment, beside: body)
    }

    package static func run(
        arguments: [String], environment: [String: String], beside body: (Running, inout Lines) async throws -> Void
    ) async throws -> Finished {
        var options = PlatformOptions()
        options.teardownSequence = [.gracefulShutDown(allowedDurationToNextStep: .seconds(5))]
        var output: [String] = []
        let result = try await Subprocess.run(
            .path(path), arguments: Arguments(patient(arguments)), environment: inherited(environment),
            platformOptions: options, input: .none, output: .sequence, error: .string(limit: 1 << 20)
        ) { execution in
            let running = Running(pid: execution.processIdentifier.value, send: { try execution.send(signal: $0) })
            var lines = execution.standardOutput.strings().makeAsyncIterator()
            try await body(running, &lines)
            while let line = try await lines.next() { output.append(line) }
        }
        return Finished(
            status: result.terminationStatus.asInShell, output: output.joined(separator: "\n"),
            errors: result.standardError, wasSignalled: !result.terminationStatus.isExit)
    }

    /// Returns a shell command that runs `line` in a new terminal.
    ///
    /// It sets SHELL because script(1) starts that program, which is `nologin` for a user who may not log in.
    ///
    /// - Parameter line: Must begin with `exec`. Otherwise some shells stay, and die of Ctrl-C instead of redislock.
    package static func inTerminal(_ line: String) -> String { "SHELL=/bin/sh script -qec '\(line)' /dev/null" }

    private static func inherited(_ variables: [String: String]) -> Environment {
        var changes: [Environment.Key: String?] = [:]
        for (name, value) in variables { changes[Environment.Key(stringLiteral: name)] = value }
        return FleetVariables.cleared.updating(changes)
    }
}

extension TerminationStatus {
    package var isExit: Bool { if case .exited = self { true } else { false } }

    package var asInShell: Int32 {
        switch self {
        case .exited(let code): code
        case .signaled(let signal): 128 + signal
        }
    }
}
