import Foundation
import Testing

#if canImport(FoundationXML)
    import FoundationXML
#endif

@testable import BenchKit

@Suite struct ReportTests {
    private static var row: ResultRow {
        var row = ResultRow(workload: "a", impl: "library <b>", nodes: 1, workers: 1)
        row.opsPerSecond = Spread([1234.5])
        (row.p50, row.p99, row.p999) = (100, 200, 300)
        row.ratioToRaw = Spread([0.7, 0.9, 0.8])
        row.targets = [Target(kind: .atLeast, value: 0.8, of: "ratio_to_raw")]
        row.extra = ["cpu_percent": 4.5]
        return row
    }

    private static var report: Report {
        let points = [Curve.Point(x: 1, y: 10), Curve.Point(x: 100, y: 20)]
        let curve = Curve(chart: "Growth", xTitle: "names", yTitle: "us", name: "client & server", points: points)
        return Report(rows: [row], curves: [curve], machine: "m", serverVersion: "7", isQuick: false)
    }

    @Test func `a line of JSON has the fields that readers rely on, and null for what was not measured`() throws {
        let fields = try #require(
            try JSONSerialization.jsonObject(with: Data(try Self.row.json().utf8)) as? [String: Any])
        #expect(fields["ratio_to_raw"] as? Double == 0.8)
        #expect(fields["ratio_to_raw_min"] as? Double == 0.7)
        #expect(fields["target_met"] as? Bool == true)
        #expect(fields["ops_per_s"] as? Double == 1234.5)
        #expect(fields["cpu_percent"] as? Double == 4.5)
        #expect(fields["fairness"] is NSNull)
        #expect(fields["errors"] as? Int == 0)
    }

    @Test func `a quick run says so on every line, and judges no target`() throws {
        var quick = Report(rows: [], curves: [], machine: "m", serverVersion: "7", isQuick: true)
        quick.add(Outcome(rows: [Self.row]))
        #expect(try quick.jsonLines().contains(#""quick":true"#))
        #expect(!ResultTable(rows: quick.rows).table.text.contains("met"))
        #expect(quick.markdown.contains("A quick run"))
        var long = Report(rows: [], curves: [], machine: "m", serverVersion: "7", isQuick: false)
        long.add(Outcome(rows: [Self.row]))
        #expect(try long.jsonLines().contains(#""quick":false"#))
        #expect(ResultTable(rows: long.rows).table.text.contains("met") && long.rows[0].machine == "m")
    }

    @Test func `a run that measured nothing has failed`() {
        var report = Self.report
        report.rows = []
        #expect(report.problems == ["Nothing was measured."])
    }

    @Test func `a percentile that was not measured is a dash, and no dot`() {
        var row = Self.row
        row.p999 = nil
        let table = ResultTable(rows: [row]).table
        #expect(table.cells[1][table.cells[0].firstIndex(of: "p99.9 us") ?? 0] == "-")
        #expect(LatencyChart.Row(label: "a", series: "raw", row)?.percentiles == [100, 200])
    }

    @Test func `pairs, and waits for a lock, are in charts of their own`() throws {
        var report = Self.report
        report.curves = []
        var wake = Self.row
        (wake.workload, wake.impl, wake.ratioToRaw) = ("wake", "raw waiter", nil)
        report.rows.append(wake)
        let pictures = HTMLReport(report).pictures
        #expect(pictures.map(\.name) == ["locks-raw", "locks-latency", "locks-wait"])
        #expect(pictures.map { $0.svg.contains("raw waiter") } == [false, false, true])
    }

    @Test func `the ratio to the loop that needs a majority is shown beside that to the one that needs all`() throws {
        var report = Self.report
        report.rows[0].ratioToMajority = Spread([0.6])
        let table = ResultTable(rows: report.rows).table
        #expect(table.cells[1][try #require(table.cells[0].firstIndex(of: "to majority"))] == "0.60")
        #expect(try report.jsonLines().contains(#""ratio_to_majority":0.6"#))
        #expect(HTMLReport(report).pictures.contains { $0.name == "locks-majority" })
        #expect(!ResultTable(rows: [Self.row]).table.cells[0].contains("to majority"))
    }

    @Test func `a target is met at its value, and unknown without its figure`() {
        var row = Self.row
        #expect(row.targets[0].isMet(by: row) == true)
        row.ratioToRaw = Spread([0.79])
        #expect(row.targets[0].isMet(by: row) == false)
        #expect(Target(kind: .atMost, value: 5, of: "cpu_percent").isMet(by: row) == true)
        #expect(Target(kind: .atMost, value: 5, of: "other").isMet(by: row) == nil)
    }

    @Test func `tables for terminals and Markdown have the same cells`() {
        let table = ResultTable(rows: [Self.row]).table
        #expect(table.text.contains("1,234") || table.text.contains("1,235"))
        #expect(table.text.contains(">= 0.80 met"))
        #expect(table.markdown.split(separator: "\n").count == 3)
        #expect(Self.report.markdown.contains("Growth"))
    }

    @Test func `the page shows what it was given as text, and fetches nothing`() {
        let page = HTMLReport(Self.report).text
        #expect(page.contains("library &lt;b&gt;") && !page.contains("<b>\""))
        #expect(page.contains("client &amp; server"))
        #expect(!page.contains("http") && !page.contains("<script"))
        #expect(page.contains("prefers-color-scheme: dark"))
    }

    @Test func `each chart is a file of its own, well-formed and with its colours`() {
        let pictures = HTMLReport(Self.report).pictures
        #expect(pictures.map(\.name) == ["locks-raw", "locks-latency", "growth"])
        for picture in pictures {
            // Not by the result, nor by `XMLDocument`: on Linux, Foundation mends what is broken.
            let parser = XMLParser(data: Data(picture.file.utf8))
            #expect(parser.parse() && parser.parserError == nil)
            #expect(picture.file.hasPrefix("<svg xmlns=") && picture.file.contains("prefers-color-scheme: dark"))
        }
    }

    @Test func `a heading has as many nodes as were measured`() {
        var report = Self.report
        (report.rows[0].workload, report.rows[0].nodes) = ("c", 3)
        let page = HTMLReport(report).text
        #expect(page.contains("c: 1 worker, 3 nodes") && !page.contains("5 nodes"))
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
        let page = HTMLReport(report).text
        #expect(page.contains("A quick run") && page.contains("2 error(s)"))
    }

    @Test func `holds have charts of their own, by store and situation, and no pairs are on their page`() {
        var row = ResultRow(workload: "w", impl: "sqlite queued, 1 item, 512 buyers", nodes: 1, workers: 512)
        (row.unit, row.opsPerSecond, row.ratioToRaw) = (.hold, Spread([900]), Spread([5]))
        (row.p50, row.p99, row.p999) = (100, 200, 300)
        row.extra = ["oversell": 0, "lost": 0, "duplicate": 0, "deadlock": 0, "tries_per_hold": 1]
        let report = Report(rows: [row], curves: [], machine: "m", serverVersion: "7", isQuick: false)
        let page = HTMLReport(report).text
        #expect(HoldCharts([row]).all.map(\.name) == ["holds", "holds-ratio", "holds-latency"])
        #expect(page.contains("w: sqlite, 1 item<") && page.contains(">queued, 512 buyers<"))
        #expect(page.contains("no fault, tries per hold 1<") && !page.contains("pair"))
        #expect(ResultTable(rows: [row]).table.cells[0].contains("holds/s"))
        #expect(!ResultTable(rows: [row]).table.cells[0].contains("fairness"))
    }

    @Test func `refusals are no holds: not in the table's head, not in JSON, not in the charts of holds`() throws {
        var row = ResultRow(workload: "w1", impl: "sqlite atomic, sold out", nodes: 1, workers: 32)
        (row.unit, row.opsPerSecond, row.ratioToRaw) = (.refusal, Spread([900]), Spread([5]))
        (row.p50, row.p99, row.p999) = (100, 200, 300)
        #expect(ResultTable(rows: [row]).table.cells[0].contains("refusals/s"))
        #expect(try row.json().contains(#""unit":"refusal""#))
        #expect(HoldCharts([row]).all.map(\.name) == ["holds-ratio"])
    }

    @Test func `axes end at round numbers that hold everything`() {
        #expect(Axis.linear(to: 0.93).highest >= 0.93)
        #expect(Axis.linear(to: 0.93).ticks.count <= 7)
        #expect(Axis.linear(to: 0) == Axis.linear(to: 1))
        let decades = Axis.logarithmic([3, 2000, 0])
        #expect((decades.lowest, decades.highest) == (1, 10_000))
        #expect(decades.position(100) == 0.5)
        #expect(decades.position(0) == 0)
    }

    @Test func `a limit of bytes has nothing to spare, and outlasts an update`() {
        let limits = Thresholds(limits: ["task": ["bytes": 2048, "allocations": 9]])
            .updated(to: ["task": ["bytes": 1600, "allocations": 5]])
        #expect(limits.limits == ["task": ["bytes": 2048, "allocations": 5]])
        #expect(limits.excesses(in: ["task": ["bytes": 2049]]).count == 1)
    }

    @Test func `limits are exceeded by more than their allowance, and by what has none`() {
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
