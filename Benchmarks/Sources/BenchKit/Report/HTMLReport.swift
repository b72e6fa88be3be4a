/// One page with everything in it: no script, no font, no image from anywhere else.
struct HTMLReport {
    private let report: Report

    init(_ report: Report) {
        self.report = report
    }

    var text: String {
        """
        <!doctype html>
        <html lang="en">
        <head>
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <title>swift-redis-locks: how fast, and beside what</title>
        <style>\(HTMLStyle.css)</style>
        </head>
        <body>
        <main>
        <h1>swift-redis-locks: how fast, and beside what</h1>
        <p class="machine">Redis \(report.serverVersion.escaped). \(report.machine.escaped).</p>
        \(warnings)
        \(introduction)
        \(sections.map { "<section><h2>\($0.title.escaped)</h2>\n\($0.body)</section>" }.joined(separator: "\n"))
        </main>
        </body>
        </html>

        """
    }

    private var introduction: String {
        let pairs = """
            <p>A pair is one lock, taken and given back, and acknowledged both times. <b>raw</b> is a loop in C over hiredis \
            that sends exactly the library's commands: the ratio to it measures the library. <b>plain</b> is the same loop \
            with <code>SET NX PX</code> and a compare-and-delete script, which gives no fencing token and is what other \
            libraries do.</p>
            """
        let majority = """
            <p>With several nodes, <b>raw</b> waits for the answers of all of them. <b>raw, majority</b> is the same loop, but \
            goes on when most nodes have answered, as the library does.</p>
            """
        let holds = """
            <p>A hold is a reservation, decided and on the disk. <b>raw</b> is the same transaction without the library: \
            pgbench with the store's own call of the schema's function, or a loop in C that sends SQLite the store's own \
            statements. <b>plain</b> is pgbench with the SQL of which that function consists.</p>
            """
        let rounds =
            """
            <p>Where a row has a ratio with a range, it and its baseline were measured in turns, round after round, and the ratio \
            compares the same round.</p>
            """
        return [
            report.rows.contains { !$0.isReservation } ? pairs : "",
            report.rows.contains { $0.ratioToMajority != nil } ? majority : "",
            report.rows.contains(where: \.isReservation) ? holds : "", rounds,
        ].joined()
    }

    private var warnings: String {
        var sentences: [String] = []
        if report.isQuick { sentences.append(Report.quickWarning) }
        if !report.problems.isEmpty {
            sentences.append("This run has failed: \(report.problems.joined(separator: "; "))")
        }
        return sentences.map { "<p class=\"warning\">\($0.escaped)</p>" }.joined(separator: "\n")
    }

    private var sections: [(title: String, body: String)] {
        let pictures = pictures.map { picture in
            let legend = picture.hasTargets ? Self.legend : ""
            let note = picture.note.isEmpty ? "" : "<p>\(picture.note.escaped)</p>"
            return (picture.title, legend + note + picture.svg + (picture.table.map(table) ?? ""))
        }
        return pictures
            + (report.rows.isEmpty ? [] : [("All figures", table(ResultTable(rows: report.rows).table) + extras)])
    }

    /// All charts, in the order of the page.
    var pictures: [Picture] {
        let isOurs = { (row: ResultRow) in
            !row.isReservation && !row.impl.hasPrefix("raw") && row.impl != "plain" && !row.isPeer && !isFencing(row)
        }
        let beside = ratioGroups(\.ratioToPlain) { !$0.isReservation && !$0.impl.hasPrefix("raw") && !isFencing($0) }
        return [
            Picture(
                name: "locks-raw", title: "Share of what the same commands reach without the library", hasTargets: true,
                bars: ratioGroups(\.ratioToRaw, where: isOurs), reference: 1),
            Picture(
                name: "locks-majority", title: "Beside a loop that needs a majority, too",
                note: "Ratio to the loop that goes on when most nodes have answered.",
                bars: ratioGroups(\.ratioToMajority, where: isOurs), reference: 1),
            Picture(
                name: "locks-plain", title: "Beside libraries without fencing tokens", note: "Ratio to the plain loop.",
                bars: beside, reference: 1),
            latencies(name: "locks-latency", title: "Latency of a pair") { row in
                LockWorkload.all.contains { $0.name == row.workload }
            },
            latencies(
                name: "locks-wait", title: "How long it takes to get a lock",
                note: """
                    f: from when the request was due to the grant. wake: from another process' release to the grant of a lock \
                    that was waited for.
                    """
            ) { [StoppedNodeWorkload.name, WakeWorkload.name].contains($0.workload) },
            Picture(
                name: "locks-server", title: "Server time",
                note: "Microseconds of the server, all nodes together, for a pair.",
                bars: serverTimes),
        ].compactMap { $0 } + ContentionCharts(report.rows).all + HoldCharts(report.rows).all
            + report.charts.map { chart in
                Picture(
                    name: Picture.name(of: chart.title), title: chart.title, svg: LineChart(curves: chart.curves).svg,
                    table: Report.table(of: chart.curves))
            }
    }

    private func isFencing(_ row: ResultRow) -> Bool { row.workload == FencingWorkload.name }

    private func series(_ row: ResultRow) -> String {
        if row.isPeer { return "peer" }
        if row.impl.hasPrefix("raw") || row.impl.hasPrefix("fenced") { return "raw" }
        if row.impl.contains("plain") { return "plain" }
        return "library"
    }

    /// Rows by workload, in their order.
    private func byWorkload<Element>(_ make: (ResultRow) -> Element?) -> [(title: String, elements: [Element])] {
        var names: [String] = []
        for row in report.rows where !names.contains(row.workload) { names.append(row.workload) }
        return names.compactMap { name in
            let rows = report.rows.filter { $0.workload == name }
            let elements = rows.compactMap(make)
            return elements.isEmpty ? nil : ("\(name): \(Self.title(of: name, rows))", elements)
        }
    }

    /// Of the servers that were given there may be fewer, or more, than the workload would start.
    private static func title(of name: String, _ rows: [ResultRow]) -> String {
        guard let workload = Workload.all.first(where: { $0.name == name }), let row = rows.first else { return "" }
        return workload.title.replacing("\(workload.nodes) nodes", with: "\(row.nodes) nodes")
    }

    private func ratioGroups(
        _ ratio: (ResultRow) -> Spread?, where isWanted: (ResultRow) -> Bool
    ) -> [BarChart.Group] {
        byWorkload { row -> BarChart.Bar? in
            guard isWanted(row), let spread = ratio(row) else { return nil }
            let target = row.targets.first { $0.of == "ratio_to_raw" && ratio(row) == row.ratioToRaw }?.value
            return BarChart.Bar(
                label: row.impl, value: spread.median, least: spread.min, greatest: spread.max, target: target,
                series: series(row), text: spread.median.formatted(2))
        }.map { BarChart.Group(title: $0.title, bars: $0.elements) }
    }

    private func latencies(
        name: String, title: String, note: String = "", where isWanted: (ResultRow) -> Bool
    ) -> Picture? {
        let groups = byWorkload { row in
            isWanted(row) ? LatencyChart.Row(label: row.impl, series: series(row), row) : nil
        }
        guard !groups.isEmpty else { return nil }
        let chart = LatencyChart(title: title, groups: groups.map { ($0.title, $0.elements) })
        return Picture(name: name, title: title, note: note, svg: chart.svg)
    }

    private var serverTimes: [BarChart.Group] {
        byWorkload { row -> BarChart.Bar? in
            guard isFencing(row), let time = row.serverMicrosecondsPerOp else { return nil }
            return BarChart.Bar(label: row.impl, value: time, series: series(row), text: time.formatted(1))
        }.map { BarChart.Group(title: $0.title, bars: $0.elements) }
    }

    private var extras: String {
        let items = report.rows.filter { !$0.extra.isEmpty }.map {
            "<li>\($0.workload.escaped), \($0.impl.escaped): \(Figure.text(of: $0).escaped)</li>"
        }
        return items.isEmpty ? "" : "<ul>\(items.joined())</ul>"
    }

    private static let legend = "<p class=\"legend\"><span class=\"key target\"></span>target</p>"

    private func table(_ table: TextTable) -> String {
        let rows = table.cells
        guard let header = rows.first else { return "" }
        let head = header.map { "<th scope=\"col\">\($0.escaped)</th>" }.joined()
        let body = rows.dropFirst().map { row in
            "<tr>" + row.map { "<td>\($0.escaped)</td>" }.joined() + "</tr>"
        }.joined(separator: "\n")
        let kind = table.leftColumns == 2 ? " class=\"named\"" : ""
        return
            "<div class=\"scroll\"><table\(kind)><thead><tr>\(head)</tr></thead>\n<tbody>\(body)</tbody></table></div>"
    }
}
