import Foundation
import Testing

@testable import BenchKit

@Suite struct ReportTests {
    private static var row: ResultRow {
        var row = ResultRow(workload: "one-task", impl: "library <b>", nodes: 1, workers: 1)
        row.opsPerSecond = Spread([1234.5])
        (row.p50, row.p99, row.p999) = (100, 200, 300)
        row.ratioToRaw = Spread([0.7, 0.9, 0.8])
        row.extra = ["cpu_percent": 4.5]
        return row
    }

    private static var report: Report {
        Report(rows: [row], machine: "m", serverVersion: "7", isQuick: false)
    }

    @Test func `a line of JSON has the fields that readers rely on, and null for what was not measured`() throws {
        let fields = try #require(
            try JSONSerialization.jsonObject(with: Data(try Self.row.json().utf8)) as? [String: Any])
        #expect(fields["ratio_to_raw"] as? Double == 0.8)
        #expect(fields["ratio_to_raw_min"] as? Double == 0.7)
        #expect(fields["ops_per_s"] as? Double == 1234.5)
        #expect(fields["cpu_percent"] as? Double == 4.5)
        #expect(fields["fairness"] is NSNull)
        #expect(fields["errors"] as? Int == 0)
    }

    @Test func `the fields that every released line had are still there`() throws {
        let fields = try #require(
            try JSONSerialization.jsonObject(with: Data(try Self.row.json().utf8)) as? [String: Any])
        let ranges = ["ops_per_s", "ratio_to_raw", "ratio_to_plain"]
        let others = """
            workload impl nodes workers unit pinned quick rounds p50_us p99_us p999_us commands_per_op reads_per_op \
            client_cpu_us_per_op server_us_per_op server_cpu_us_per_op server_us_per_acquire server_us_per_release \
            connection_us_per_op lock_wait_us_per_op fairness errors server_version machine
            """
        let released = ranges.flatMap { [$0, "\($0)_min", "\($0)_max"] } + others.components(separatedBy: " ")
        #expect(released.filter { fields[$0] == nil }.isEmpty)
    }

    @Test func `a quick run says so on every line`() throws {
        var quick = Report(machine: "m", serverVersion: "7", isQuick: true)
        quick.add(Outcome(rows: [Self.row]), of: Workload.all[0])
        #expect(try quick.jsonLines().contains(#""quick":true"#))
        #expect(quick.markdown.contains("A quick run"))
        var long = Report(machine: "m", serverVersion: "7", isQuick: false)
        long.add(Outcome(rows: [Self.row]), of: Workload.all[0])
        #expect(try long.jsonLines().contains(#""quick":false"#))
        #expect(long.rows[0].workload == "one-task" && long.rows[0].machine == "m")
    }

    @Test func `a report and each of its lines name the command, the commit and the machine`() throws {
        var report = Report(machine: "m", serverVersion: "7", isQuick: false, command: "bench", commit: "abc")
        report.add(Outcome(rows: [Self.row]), of: Workload.all[0])
        #expect(report.markdown.hasPrefix("Command: `bench`\n\nCommit: abc\n\nMachine: m; Redis 7\n"))
        #expect(
            try report.jsonLines().contains(#""command":"bench""#) && report.jsonLines().contains(#""commit":"abc""#))
    }

    @Test func `the summary has a line per strategy and a column per store, and omits baselines`() {
        let cells = [("atomic", "postgresql", 1.0), ("queued", "postgresql", 2), ("atomic", "sqlite", 3)]
        let rows = cells.map { strategy, store, speed in
            var row = Self.row
            (row.cell, row.opsPerSecond) = (.init(line: strategy, column: store), Spread([speed * 100]))
            return row
        }
        #expect(
            ResultTable(rows: rows + [Self.row]).summary?.cells == [
                ["holds/s", "postgresql", "sqlite"], ["atomic", "100", "300"], ["queued", "200", ""],
            ])
        #expect(ResultTable(rows: [Self.row]).summary == nil)
    }

    @Test func `a run that measured nothing has failed`() {
        var report = Self.report
        report.rows = []
        #expect(report.problems == ["Nothing was measured."])
    }

    @Test func `a percentile that was not measured is a dash`() {
        var row = Self.row
        row.p999 = nil
        let table = ResultTable(rows: [row]).table
        #expect(table.cells[1][table.cells[0].firstIndex(of: "p99.9 us") ?? 0] == "-")
    }

    @Test func `tables for terminals and Markdown have the same cells`() {
        let table = ResultTable(rows: [Self.row]).table
        #expect(table.text.contains("1,234") || table.text.contains("1,235"))
        #expect(table.markdown.split(separator: "\n").count == 3)
        #expect(Self.report.markdown.contains("## one-task: 1 task, one node\n\n" + table.markdown))
    }

    @Test func `the HTML report escapes its text, and loads no external resources`() {
        let page = Self.report.html(charts: [Chart(name: "a & b", svg: Data("<svg/>".utf8))])
        #expect(page.contains("library &lt;b&gt;") && !page.contains("<b>\""))
        #expect(page.contains(#"<img alt="a &amp; b" src="data:image/svg+xml;base64,PHN2Zy8+">"#))
        #expect(!page.contains("http") && !page.contains("<script"))
    }

    @Test func `an error of another library is shown, and does not make the run fail`() {
        var report = Self.report
        report.rows.append(ResultRow(workload: "a", impl: "pottery", nodes: 5, workers: 1, errors: 3))
        #expect(report.problems.isEmpty)
        report.rows[0].errors = 1
        #expect(report.problems.count == 1)
    }

    @Test func `a quick run and a failed one say so on their page`() {
        var report = Self.report
        report.isQuick = true
        report.rows[0].errors = 2
        let page = report.html(charts: [])
        #expect(page.contains("A quick run") && page.contains("2 error(s)"))
    }

    @Test func `a row of refusals has the unit refusal in its table and its JSON`() throws {
        var row = ResultRow(workload: "w1", impl: "sqlite atomic, sold out", nodes: 1, workers: 32)
        (row.unit, row.opsPerSecond, row.ratioToRaw) = (.refusal, Spread([900]), Spread([5]))
        (row.p50, row.p99, row.p999) = (100, 200, 300)
        #expect(ResultTable(rows: [row]).table.cells[0].contains("refusals/s"))
        #expect(try row.json().contains(#""unit":"refusal""#))
    }

    @Test func `a limit on bytes has no allowance, and is kept by an update`() {
        let limits = Thresholds(limits: ["task": ["bytes": 2048, "allocations": 9]])
            .updated(to: ["task": ["bytes": 1600, "allocations": 5]])
        #expect(limits.limits == ["task": ["bytes": 2048, "allocations": 5]])
        #expect(limits.excesses(in: ["task": ["bytes": 2049]]).count == 1)
    }

    @Test func `a counter is reported if it exceeds its limit plus allowance, or has no limit`() {
        let limits = Thresholds(limits: ["pair": ["allocations": 100, "writes": 2]])
        #expect(limits.excesses(in: ["pair": ["allocations": 105, "writes": 2.9]]).isEmpty)
        #expect(limits.excesses(in: ["pair": ["allocations": 106]]).map(\.counter) == ["allocations"])
        let small = Thresholds(limits: ["pair": ["wakes": 0, "writes": 0.1]])
        #expect(small.excesses(in: ["pair": ["wakes": 0.9, "writes": 0.3]]).isEmpty)
        #expect(small.excesses(in: ["pair": ["wakes": 2, "writes": 0.7]]).map(\.counter) == ["wakes", "writes"])
        #expect(limits.excesses(in: ["other": ["allocations": 1]]).first?.limit == nil)
        #expect(limits.excesses(in: ["other": ["allocations": 1]]).count == 1)
    }
}
