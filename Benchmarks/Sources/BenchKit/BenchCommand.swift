import ArgumentParser
import Foundation

/// The harness' command line.
public struct BenchCommand: AsyncParsableCommand {
    /// The name and the summary that `--help` shows.
    public static let configuration = CommandConfiguration(
        commandName: "redis-locks-bench",
        abstract: "Measures the locks beside raw hiredis loops in the same run.")

    @Flag(help: "Short rounds: whether it works, not how fast it is.")
    var quick = false

    @Option(name: .customLong("only"), help: "Only this workload; may be repeated.")
    var only: [String] = []

    @Option(
        name: .customLong("node"),
        help: "A server to use instead of private ones (redis://host:port); repeated for several.")
    var nodes: [String] = []

    @Flag(
        name: .customLong("unsafe-plaintext-password"),
        help: "Allow a password to be sent unencrypted to another machine.")
    var allowPlaintextPassword = false

    @Option(
        name: .customLong("round-trip"),
        help: ArgumentHelp(
            "Adds so much to each round trip to the private servers (0, 300us, 2ms); may be repeated.",
            valueName: "duration"), transform: RoundTrip.parse)
    var delays: [Duration] = []

    @Option(help: "Writes one line of JSON for each row to this file.")
    var json: String?

    @Option(help: "Writes the table in Markdown to this file.")
    var markdown: String?

    @Option(help: "Writes a report with charts to this file: one page that needs no network.")
    var html: String?

    @Option(help: "Writes each chart as an SVG file into this folder.")
    var charts: String?

    @Option(help: ArgumentHelp("The interpreter that has the other libraries.", visibility: .hidden))
    var peersPython: String?

    @Option(help: ArgumentHelp("The example service's program.", visibility: .hidden))
    var service: String?

    @Option(help: ArgumentHelp("The commit from which this was built.", visibility: .hidden))
    var commit = "unknown"

    @Option(help: ArgumentHelp("Runs the library of this commit in the same rounds.", valueName: "commit"))
    var against: String?

    @Option(
        name: .customLong("client"),
        help: ArgumentHelp("Benchmarks/Against with our library, then with the other.", visibility: .hidden))
    var clients: [String] = []

    @Option(help: "How many rounds (5 by default).")
    var rounds: Int?

    @Option(help: "How long each contender runs in a round, in seconds (2 by default).")
    var seconds: Double?

    /// Creates the command for the argument parser.
    public init() {}

    var options: RunOptions {
        var options = quick ? RunOptions.quick : RunOptions()
        if let rounds { options.rounds = rounds }
        if let seconds { options.seconds = seconds }
        options.peersPython = peersPython
        options.service = service
        options.clients = zip(["library", "library at \(against ?? "")"], clients).map { Build(name: $0, program: $1) }
        if against != nil { options.builds = options.clients }
        return options
    }

    var selected: [Workload] { Workload.selected(only).filter { against == nil || $0.isComparable } }

    /// A command line that repeats this run. It omits paths and addresses, because reports are published.
    var commandLine: String {
        var words = ["scripts/bench"] + (quick ? ["--quick"] : [])
        words += only.map { $0.contains("'") ? "--only \"\($0)\"" : "--only \($0)" }
        words += nodes.map { _ in "--node URL" }
        words += delays.map { $0 == .zero ? "--round-trip 0" : "--round-trip \(Int($0 / .microseconds(1)))us" }
        words +=
            ["--rounds \(options.rounds)", "--seconds \(options.seconds)"] + (peersPython == nil ? [] : ["--peers"])
        if let against { words.append("--against \(against)") }
        return words.joined(separator: " ")
    }

    static let workloads = Workload.all.map(\.name)

    /// Rejects invalid arguments before anything is measured.
    public func validate() throws {
        for name in only where !Self.workloads.contains(name) {
            let names = Workload.all.map(\.name).joined(separator: ", ")
            throw ValidationError("There is no workload \(name); there are \(names).")
        }
        if options.rounds < 1 || options.rounds > 1000 { throw ValidationError("--rounds: 1 to 1000.") }
        guard options.seconds > 0, options.seconds <= 600 else {
            throw ValidationError("--seconds: more than 0, at most 600.")
        }
        if !nodes.isEmpty, !only.isEmpty, let own = Workload.selected(only).first(where: \.isPrivateOnly) {
            throw ValidationError(
                "\(own.name) stops or pins its servers, or delays them, so it cannot use those of --node.")
        }
        if !nodes.isEmpty, delays.contains(where: { $0 > .zero }) {
            throw ValidationError("--round-trip delays private servers only; leave out either it or --node.")
        }
        if against != nil {
            if !only.isEmpty, let other = Workload.selected(only).first(where: { !$0.isComparable }) {
                let names = Workload.all.filter(\.isComparable).map(\.name).joined(separator: ", ")
                throw ValidationError("--against cannot run \(other.name); it can run \(names).")
            }
            guard clients.count == 2 else {
                throw ValidationError("--against needs both libraries built; use it through scripts/bench.")
            }
        }
        for path in [json, markdown, html].compactMap({ $0 }) {
            if let problem = OutputFile(path: path).obstacle { throw ValidationError(problem) }
        }
        for node in nodes {
            let endpoint: Endpoint
            do { endpoint = try Endpoint(node) } catch { throw ValidationError("\(error)") }
            guard endpoint.password == nil || endpoint.isLocal || allowPlaintextPassword else {
                throw ValidationError(
                    """
                    The password for \(endpoint.host) would cross the network unencrypted; \
                    --unsafe-plaintext-password allows it.
                    """)
            }
        }
    }

    /// Runs the workloads and writes the reports.
    public func run() async throws {
        if let charts {
            do {
                try FileManager.default.createDirectory(atPath: charts, withIntermediateDirectories: true)
            } catch {
                throw BenchmarkError("\(charts) is no folder for charts: \(error.localizedDescription)")
            }
        }
        let workloads = selected
        let progress = Progress(workloads: workloads.count)
        let servers =
            nodes.isEmpty
            ? try await Servers.start(workloads.map(\.nodes).max() ?? 1) : try Servers.given(nodes)
        defer { servers.cleanUp() }
        var context = Context(options: options, servers: servers, progress: progress)
        context.company = try await servers.company()
        if context.company.isLocking {
            progress.note("Others use these servers, too, so commands, reads and server time of ours are not known.")
        } else if context.company.isReading {
            progress.note("Others use these servers, too, so it is not known how many reads are ours.")
        }
        let machine = Machine.current.description
        let version = try Self.serverVersion(servers.endpoints[0])
        var report = Report(
            machine: machine, serverVersion: version, isQuick: quick, command: commandLine, commit: commit)
        for workload in workloads {
            for delay in delays(of: workload) {
                do {
                    try await servers.further(by: delay) { delayed in
                        context.servers = delayed
                        let roundTrip = try await RoundTrip(to: delayed)
                        report.add(try await workload.run(context), of: workload, at: roundTrip)
                    }
                } catch {
                    // Continue, so that the other results are still reported.
                    report.failures.append("\(workload.name)\(Figure.suffix(for: delay)): \(error)")
                }
            }
        }
        progress.finish()
        try await publish(report)
    }

    /// Servers from `--node` get no added delay.
    func delays(of workload: Workload) -> [Duration] {
        guard nodes.isEmpty else { return [.zero] }
        return delays.isEmpty ? workload.delays : Set(delays).sorted()
    }

    private static func serverVersion(_ endpoint: Endpoint) throws -> String {
        let info = try RawConnection(endpoint).query(["INFO", "server"])
        let line = info.split(whereSeparator: \.isNewline).first { $0.hasPrefix("redis_version:") }
        return line.map { String($0.dropFirst("redis_version:".count)) } ?? "unknown"
    }

    private func publish(_ report: Report) async throws {
        // A pipe's reader may exit early. The other files must still be written.
        signal(SIGPIPE, SIG_IGN)
        print(report.text)
        var problems = report.problems
        problems += write(report.jsonLines, to: json) + write({ report.markdown }, to: markdown)
        var pictures: [Chart] = []
        if html != nil || charts != nil, !report.rows.isEmpty {
            do { pictures = try await Chart.draw(report) } catch { problems.append("There are no charts: \(error)") }
        }
        problems += write({ report.html(charts: pictures) }, to: html)
        for picture in pictures {
            problems += write(
                { String(decoding: picture.svg, as: UTF8.self) }, to: charts.map { "\($0)/\(picture.name)" })
        }
        for problem in problems { FileHandle.standardError.write(Data((problem + "\n").utf8)) }
        if !problems.isEmpty { throw ExitCode.failure }
    }

    /// Writes a file if `path` is given. Returns errors instead of throwing, so that the other files are still written.
    private func write(_ text: () throws -> String, to path: String?) -> [String] {
        guard let path else { return [] }
        do {
            try OutputFile(path: path).write(try text())
            return []
        } catch {
            return ["\(path) cannot be written: \(error.localizedDescription)"]
        }
    }
}
