import Foundation

/// Another library, in a process of its own: `Peers/peer.py` speaks for those from PyPI.
final class PeerContender: Contender {
    let name: String
    let verbs: Set<String> = ["set", "evalsha", "eval"]
    let takesShortTurns = false
    private let python: String
    private let arguments: [String]

    /// Which libraries can do a workload, by how many nodes it has.
    static let libraries: [(name: String, isQuorum: Bool)] = [
        ("redis-py", false), ("python-redis-lock", false), ("pottery", true),
    ]

    init(_ name: String, python: String, nodes: [Endpoint], workers: Int, prefix: String) {
        self.name = name
        self.python = python
        arguments =
            [Self.script, "--library", name, "--workers", "\(workers)", "--prefix", prefix]
            + nodes.flatMap { ["--node", $0.url] }
    }

    static func all(python: String, nodes: [Endpoint], workers: Int, prefix: String) -> [any Contender] {
        libraries.filter { nodes.count == 1 || $0.isQuorum }.map {
            PeerContender($0.name, python: python, nodes: nodes, workers: workers, prefix: prefix + $0.name + ":")
        }
    }

    /// Stands beside the sources: the harness is run from where it was built.
    private static var script: String {
        URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent()
            .deletingLastPathComponent().appendingPathComponent("Peers/peer.py").path
    }

    /// What `peer.py` prints.
    struct Report: Decodable {
        var seconds: Double
        var cpu_us: Double
        var by_worker: [Int]
        var errors: Int
        var first_error: String?
        var latencies_us: [Double]
    }

    func run(seconds: Double) async throws -> Sample {
        try await onThread { [python, arguments, name] in
            let process = Process()
            // Its end tells the other library's process that this one is gone.
            let (input, output) = (Pipe(), Pipe())
            process.executableURL = URL(fileURLWithPath: python)
            process.arguments = arguments + ["--watch-input", "--seconds", "\(seconds)"]
            process.standardInput = input
            process.standardOutput = output
            try process.run()
            let text = output.fileHandleForReading.readDataToEndOfFile()
            process.waitUntilExit()
            guard process.terminationStatus == 0, let report = try? JSONDecoder().decode(Report.self, from: text) else {
                throw BenchmarkError("\(name) ended with status \(process.terminationStatus) and no report.")
            }
            return Self.sample(report)
        }
    }

    static func sample(_ report: Report) -> Sample {
        var sample = Sample()
        sample.seconds = report.seconds
        sample.byWorker = report.by_worker
        sample.operations = report.by_worker.reduce(0, +)
        sample.errors = report.errors
        sample.firstError = report.first_error
        sample.clientMicroseconds = report.cpu_us
        for latency in report.latencies_us { sample.latencies.record(UInt64(max(latency, 0) * 1000)) }
        return sample
    }
}
