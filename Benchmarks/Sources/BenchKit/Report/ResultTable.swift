/// Rows that count the same thing, for people. A column in which no row has anything is left out.
struct ResultTable {
    var rows: [ResultRow]

    private typealias Column = (title: String, cell: (ResultRow) -> String?)

    var table: TextTable {
        let columns = columns
        var table = TextTable(columns.map(\.title), leftColumns: 1)
        for row in rows { table.add(columns.map { $0.cell(row) ?? "" }) }
        return table.withoutEmptyColumns
    }

    /// The figures that have no column, a line for each row that has some.
    var notes: [String] {
        rows.compactMap { row in
            let text = Figure.text(of: row, without: Self.figures)
            return text.isEmpty ? nil : "\(row.label): \(text)"
        }
    }

    /// Of the figures that only some workloads have, those that are the result itself.
    private static let figures = ["least_share", "longest_wait_ms", "near_holds_per_s", "far_holds_per_s"]

    private var columns: [Column] {
        let figures: [Column] = Self.figures.map { name in (Figure.title(name), { $0.extra[name]?.plain }) }
        return place + speed + figures + cost + [("errors", { "\($0.errors)" })]
    }

    private var place: [Column] {
        [
            ("implementation", { $0.impl }),
            ("nodes", { $0.isReservation ? nil : "\($0.nodes)" }),
            ("added ms", { $0.roundTrip.flatMap { $0.added > .zero ? ($0.added / .milliseconds(1)).short : nil } }),
            ("round trip ms", { $0.roundTrip.map { ($0.microseconds / 1000).short } }),
        ]
    }

    private var speed: [Column] {
        // A lease that is handed over is held, but not acquired and released.
        let isContest = rows.contains { $0.extra["longest_wait_ms"] != nil }
        let unit: ResultRow.Unit = isContest ? .hold : rows.first?.unit ?? .pair
        return [
            ("\(unit)s/s", { $0.opsPerSecond?.median.short }),
            ("p50 us", { $0.p50?.short }),
            ("p99 us", { Self.percentile($0.p99, of: $0) }),
            ("p99.9 us", { Self.percentile($0.p999, of: $0) }),
            ("to raw", { $0.ratioToRaw?.median.formatted(2) }),
            ("(min-max)", { $0.ratioToRaw.map { "\($0.min.formatted(2))-\($0.max.formatted(2))" } }),
            ("to plain", { $0.ratioToPlain?.median.formatted(2) }),
        ]
    }

    private var cost: [Column] {
        [
            ("cmds/op", { $0.commandsPerOp?.formatted(2) }),
            ("client us/op", { $0.clientMicrosecondsPerOp?.formatted(1) }),
            ("server cpu us/op", { $0.serverProcessorMicrosecondsPerOp?.formatted(1) }),
            ("acquire us", { $0.halves?.acquire.formatted(1) }),
            ("release us", { $0.halves?.release.formatted(1) }),
            ("connection us", { $0.database?.microseconds.short }),
            ("lock wait us", { $0.database?.waiting.short }),
            ("fairness", { $0.fairness?.formatted(2) }),
        ]
    }

    /// A dash: measured, but too seldom.
    private static func percentile(_ figure: Double?, of row: ResultRow) -> String? {
        figure?.short ?? (row.p50 == nil ? nil : "-")
    }
}
