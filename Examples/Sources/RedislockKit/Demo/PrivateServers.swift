import Subprocess

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif
#if canImport(System)
    import System
#else
    import SystemPackage
#endif

/// Private Redis servers that run on free loopback ports, keep their files under TMPDIR, and end with this process.
///
/// They are children of a small shell script that reads commands from a pipe. When this process ends, even by SIGKILL,
/// the kernel closes the pipe, and the shell kills its children and removes the folder. The shell signals only children
/// that it has not yet waited for, so it cannot hit an unrelated process.
package actor PrivateServers {
    package struct Server: Sendable {
        let number: Int
        var port: Int
        /// The process id, or 0 while the server is not running.
        var process: Int

        package var url: String { "redis://127.0.0.1:\(port)" }
    }

    /// The folder for all files. It is removed at the end.
    package nonisolated let folder: String
    package private(set) var servers: [Server] = []
    private let orders: StandardInputWriter
    private var answers: [String] = []
    private var waiting: CheckedContinuation<Void, Never>?
    private var isOver = false

    /// The script uses only builtins between `&` and `wait`. An external command would let the shell reap a child,
    /// whose process id could then be reused.
    private static let script = """
        trap '' INT HUP TERM QUIT
        folder=$1
        while read -r word number port mode; do
            case $word in
            START)
                # Empty the log before replying, so that the caller cannot read the last run's log.
                : >"$folder/$number/log"
                redis-server "$folder/$number/conf" $mode --bind 127.0.0.1 --port "$port" --dir "$folder/$number" \\
                    --daemonize no </dev/null >"$folder/$number/log" 2>&1 &
                eval "process$number=$!"
                echo "$!"
                ;;
            KILL)
                eval "process=\\$process$number"
                kill -s KILL "$process"
                wait "$process"
                eval "process$number="
                echo "$?"
                ;;
            esac
        done
        for process in $process1 $process2 $process3 $process4 $process5 $process6 $process7 $process8 $process9; do
            kill -s KILL "$process"
            wait "$process"
        done
        rm -rf "$folder"
        """

    /// Starts `count` servers, at most 9, runs `body`, and removes them. With a count of 0, it creates only the folder.
    package static func with<Result: Sendable>(
        _ count: Int, _ body: @Sendable (PrivateServers) async throws -> Result
    ) async throws -> Result {
        guard count == 0 || Files.isProgram("redis-server") else {
            throw Failure(
                .notFound, "redis-server was not found in PATH; install it, or name existing servers with --node")
        }
        let folder = try Files.makeTemporaryFolder()
        var options = PlatformOptions()
        // A separate process group keeps Ctrl-C from the servers, which we need until we have cleaned up.
        options.processGroupID = 0
        options.teardownSequence = [.gracefulShutDown(allowedDurationToNextStep: .seconds(10))]
        return try await Subprocess.run(
            .path("/bin/sh"), arguments: ["-c", script, "sh", folder], platformOptions: options,
            input: .inputWriter, output: .sequence, error: .discarded
        ) { execution in
            let servers = PrivateServers(folder: folder, orders: execution.standardInputWriter)
            async let replies: Void = servers.read(execution.standardOutput)
            let result: Swift.Result<Result, any Error>
            do {
                for _ in 0..<count { try await servers.add() }
                result = .success(try await body(servers))
            } catch {
                result = .failure(error)
            }
            try? await servers.orders.finish()
            await replies
            return try result.get()
        }.closureResult
    }

    private init(folder: String, orders: StandardInputWriter) {
        self.folder = folder
        self.orders = orders
    }

    // MARK: Commands to the shell

    /// Starts another server with these configuration lines.
    @discardableResult
    func add(_ configuration: [String] = [], isSentinel: Bool = false) async throws -> Server {
        let number = servers.count + 1
        try Files.makeFolder("\(folder)/\(number)")
        let lines = ["save ''", "appendonly no"] + configuration + [""]
        Files.write(lines.joined(separator: "\n"), to: "\(folder)/\(number)/conf", flags: O_CREAT)
        for _ in 0..<20 {
            // These ports are below the range that Linux uses for outgoing connections.
            let port = Int.random(in: 10_000..<32_000)
            if let process = try await start(number, port: port, isSentinel: isSentinel) {
                servers.append(Server(number: number, port: port, process: process))
                return servers[number - 1]
            }
        }
        throw Failure(.software, "no free port was found for a private redis-server")
    }

    /// Kills a server with SIGKILL. It loses its data, because persistence is off.
    func kill(_ number: Int) async throws {
        guard servers[number - 1].process != 0 else { return }
        servers[number - 1].process = 0
        _ = try await order("KILL \(number)")
    }

    /// Restarts a killed server on the same port, without its data.
    func restart(_ number: Int) async throws {
        guard let process = try await start(number, port: servers[number - 1].port) else {
            throw Failure(.software, "node \(number) cannot restart, because another process has taken its port")
        }
        servers[number - 1].process = process
    }

    /// Returns the process id, or `nil` if another process has the port.
    private func start(_ number: Int, port: Int, isSentinel: Bool = false) async throws -> Int? {
        guard let process = Int(try await order("START \(number) \(port) \(isSentinel ? "--sentinel" : "")")) else {
            throw Failure(.software, "the shell that starts the private servers returned no process id")
        }
        let limit = ContinuousClock.now + .seconds(10)
        var log = ""
        while ContinuousClock.now < limit {
            // Read the log instead of connecting, because an unrelated server on this port would answer too.
            log = Files.read("\(folder)/\(number)/log")
            if log.contains(isSentinel ? "+monitor" : "Ready to accept connections") { return process }
            if log.contains("Address already in use") {
                _ = try await order("KILL \(number)")
                return nil
            }
            try await Task.sleep(for: .milliseconds(10), clock: .continuous)
        }
        let last = log.split(separator: "\n").last ?? "its log is empty"
        throw Failure(.software, "the private redis-server did not start: \(last)")
    }

    /// Sends one command and waits for the shell's answer. Calls never overlap, because only the director task makes
    /// them.
    private func order(_ line: String) async throws -> String {
        _ = try await orders.write(line + "\n")
        if answers.isEmpty, !isOver {
            await withCheckedContinuation { waiting = $0 }
        }
        guard !answers.isEmpty else { throw Failure(.software, "the shell that starts the private servers has exited") }
        return answers.removeFirst()
    }

    private func read(_ output: SubprocessOutputSequence) async {
        do {
            for try await line in output.strings() {
                answers.append(line)
                waiting?.resume()
                waiting = nil
            }
        } catch {
            // Treat a read error as the end of the output.
        }
        isOver = true
        waiting?.resume()
        waiting = nil
    }
}
