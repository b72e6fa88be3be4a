import Foundation
import MetricsTestKit
import Synchronization
import TestSupport
import Testing

/// Samples the metrics of a drill's processes, and lets `promtool` evaluate the shipped rules on them.
///
/// Each scrape counts as 30 s after the one before it, however much time has really passed.
final class Prometheus: Sendable {
    private struct State {
        var targets: [String: TestMetrics] = [:]
        var scrapes: [[String: Double]] = []
        /// A query, the scrape at which it is asked, and the alerts that it must return.
        var checks: [(query: String, scrape: Int, alerts: [String])] = []
        var allowed: Set<String> = []
    }

    private static let interval = 30
    private static let rules = URL(filePath: #filePath).appending(path: "../../../../docs/operating/alerts.yml")
        .standardized

    private let state = Mutex(State())

    /// Runs a drill, after which no alert may be left. It fails if an alert fires that it neither expects nor allows.
    static func drill(allowing others: [String] = [], _ body: (Prometheus) async throws -> Void) async throws {
        let prometheus = Prometheus()
        try await body(prometheus)
        prometheus.expectQuiet()
        let allowed = prometheus.state.withLock { $0.allowed.union(others) }.joined(separator: "|")
        prometheus.check(#"count_over_time(ALERTS{alertstate="firing", alertname!~"\#(allowed)"}[1d])"#, returns: [])
        try await prometheus.evaluate()
    }

    /// A process that restarts under the same instance begins with new metrics.
    func watch(_ instance: String) -> TestMetrics {
        let metrics = TestMetrics()
        state.withLock { $0.targets[instance] = metrics }
        return metrics
    }

    func forget(_ instance: String) { state.withLock { $0.targets[instance] = nil } }

    /// Calls `step` before each scrape.
    func scrape(forMinutes minutes: Int, _ step: () async throws -> Void) async rethrows {
        for _ in 0..<minutes * 60 / Self.interval {
            try await step()
            state.withLock { state in
                state.scrapes.append(Dictionary(uniqueKeysWithValues: state.targets.flatMap(Self.samples)))
            }
        }
    }

    func expectFiring(_ alert: String) {
        state.withLock { _ = $0.allowed.insert(alert) }
        check(#"ALERTS{alertstate="firing", alertname="\#(alert)"}"#, returns: [alert])
    }

    func expectQuiet() { check(#"ALERTS{alertstate="firing"}"#, returns: []) }

    private func check(_ query: String, returns alerts: [String]) {
        state.withLock { $0.checks.append(("group by (alertname) (\(query))", $0.scrapes.count - 1, alerts)) }
    }

    private static func samples(of instance: String, _ metrics: TestMetrics) -> [(String, Double)] {
        func series(_ name: String, _ labels: [(String, String)]) -> String {
            let all = labels + [("job", "shop"), ("instance", instance)]
            return "\(name){\(all.filter { !$1.isEmpty }.map { #"\#($0)="\#($1)""# }.joined(separator: ","))}"
        }
        let counters = metrics.counters.map { (series($0.label, $0.dimensions), Double($0.totalValue)) }
        let gauges = metrics.recorders.filter { !$0.aggregate }.map {
            (series($0.label, $0.dimensions), $0.lastValue ?? 0)
        }
        let timers = metrics.timers.flatMap { timer in
            let values = timer.values
            return [
                (series(timer.label + "_sum", timer.dimensions), Double(values.reduce(0, +)) / 1e9),
                (series(timer.label + "_count", timer.dimensions), Double(values.count)),
            ]
        }
        return counters + gauges + timers
    }

    /// Writes the samples of one series as `promtool` reads them. Prometheus marks a series as stale when it disappears.
    private static func text(of values: [Double?]) -> String {
        zip([nil] + values, values).map { previous, value in
            value.map { String(format: "%.3f", $0) } ?? (previous == nil ? "_" : "stale")
        }.joined(separator: " ")
    }

    private func evaluate() async throws {
        let (scrapes, checks) = state.withLock { ($0.scrapes, $0.checks) }
        let series = Set(scrapes.flatMap(\.keys)).map { name in
            ["series": name, "values": Self.text(of: scrapes.map { $0[name] })]
        }
        try #require(!series.isEmpty)
        let queries: [[String: Any]] = checks.map { query, scrape, alerts in
            let samples: [[String: Any]] = alerts.map { ["labels": #"{alertname="\#($0)"}"#, "value": 1] }
            return ["expr": query, "eval_time": "\(scrape * Self.interval)s", "exp_samples": samples]
        }
        let test: [String: Any] = [
            "interval": "\(Self.interval)s", "input_series": series, "promql_expr_test": queries,
        ]
        let file: [String: Any] = [
            "rule_files": [Self.rules.path], "evaluation_interval": "\(Self.interval)s", "tests": [test],
        ]
        let json = try JSONSerialization.data(withJSONObject: file, options: .withoutEscapingSlashes)
        try await withTemporaryDirectory { folder in
            try json.write(to: URL(filePath: "\(folder)/drill.yml"))
            let program = try InstalledProgram.folder(of: "promtool", fromPackage: "prometheus") + "/promtool"
            let promtool = try SupervisedProcess(program, ["test", "rules", "\(folder)/drill.yml"])
            defer { promtool.close() }
            let status = try await promtool.waitForExit(within: .seconds(240))
            #expect(status == 0, "\(promtool.output)")
        }
    }
}
