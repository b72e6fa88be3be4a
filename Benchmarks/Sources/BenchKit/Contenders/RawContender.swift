import CRawRedis
import Histogram

/// A baseline: a C loop over hiredis, which uses no code of the library.
///
/// Like the library, it waits for a majority of the nodes after each acquire and each release.
final class RawContender: Contender {
    let name: String
    var verbs: Set<String> { nodes.verbs }
    private let nodes: RawNodes
    private let settings: Settings

    struct Settings: Sendable {
        /// The number of locks in one batch.
        var depth = 1
        var prefix: String
        /// The number of names that the loop cycles through.
        var names: Int
        var half = Half.both
        var maximumPairs = 0
        var patience = RawConnection.patience
    }

    enum Half { case both, acquire, release }

    init(_ name: String, nodes: [Endpoint], commands: [LockCommands], settings: Settings) throws {
        self.name = name
        self.settings = settings
        self.nodes = try RawNodes(nodes, commands, patience: settings.patience)
    }

    func run(seconds: Double) async throws -> Sample {
        try await onThread { try self.runBlocking(seconds: seconds) }
    }

    private func runBlocking(seconds: Double) throws -> Sample {
        try nodes.passTokens()
        let times = UnsafeMutableBufferPointer<UInt64>.allocate(capacity: Int(RAW_TIME_CLASSES))
        times.initialize(repeating: 0)
        defer { times.deallocate() }
        var result = raw_result()
        result.times = times.baseAddress
        let before = raw_process_cpu_us()
        let status = withPlan(seconds: seconds) { raw_run($0, &result) }
        let after = raw_process_cpu_us()
        guard status == 0 else { throw BenchmarkError("\(name): \(Self.text(result.error))") }
        return sample(of: result, times: times, cpu: Double(after - before))
    }

    private func sample(of result: raw_result, times: UnsafeMutableBufferPointer<UInt64>, cpu: Double) -> Sample {
        var sample = Sample()
        sample.operations = Int(result.pairs)
        sample.seconds = Double(result.elapsed_ns) / 1e9
        sample.latencies = Self.latencies(times, depth: settings.depth)
        sample.errors = Int(result.refused_acquires + result.refused_releases)
        if sample.errors > 0 {
            sample.firstError =
                "\(result.refused_acquires) acquires and \(result.refused_releases) releases were refused"
        }
        sample.byWorker = [sample.operations]
        sample.clientMicroseconds = cpu
        return sample
    }

    /// Converts the C loop's counts per time class to a histogram. Each batch has `depth` pairs.
    static func latencies(_ times: some Sequence<UInt64>, depth: Int) -> Histogram<UInt64> {
        var latencies = Sample.emptyHistogram
        for (index, batches) in times.enumerated() where batches > 0 {
            latencies.record(raw_time_of_class(CInt(index)), count: batches * UInt64(depth))
        }
        return latencies
    }

    private func withPlan(seconds: Double, _ body: (UnsafePointer<raw_plan>) -> CInt) -> CInt {
        let handles = nodes.handles
        return handles.withUnsafeBufferPointer { handles in
            nodes.acquires.commands.withUnsafeBufferPointer { acquires in
                nodes.releases.commands.withUnsafeBufferPointer { releases in
                    settings.prefix.withCString { prefix in
                        var plan = raw_plan()
                        plan.connections = handles.baseAddress
                        plan.acquires = acquires.baseAddress
                        plan.releases = releases.baseAddress
                        plan.nodes = CInt(handles.count)
                        plan.depth = CInt(settings.depth)
                        plan.name_prefix = prefix
                        plan.names = Int64(settings.names)
                        // A loop that only releases must use the same owner values as the one that acquired.
                        plan.seed = settings.half == .both ? UInt64.random(in: 1 ... .max) : 1
                        plan.owners_by_name = settings.half == .both ? 0 : 1
                        plan.duration_ns = UInt64(seconds * 1e9)
                        plan.maximum_pairs = UInt64(settings.maximumPairs)
                        plan.skip_acquire = settings.half == .release ? 1 : 0
                        plan.skip_release = settings.half == .acquire ? 1 : 0
                        return body(&plan)
                    }
                }
            }
        }
    }

    private static func text<Tuple>(_ tuple: Tuple) -> String {
        withUnsafeBytes(of: tuple) { bytes in
            String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
        }
    }
}
