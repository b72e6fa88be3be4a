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
            let text = Figure.text(of: row)
            return text.isEmpty ? nil : "\(row.label): \(text)"
        }
    }

    private var columns: [Column] {
        [
            ("implementation", { $0.impl }),
            ("nodes", { $0.isReservation ? nil : "\($0.nodes)" }),
            ("added ms", { $0.roundTrip.flatMap { $0.added > .zero ? ($0.added / .milliseconds(1)).short : nil } }),
            ("round trip ms", { $0.roundTrip.map { ($0.microseconds / 1000).short } }),
            ("\(rows.first?.unit ?? .pair)s/s", { $0.opsPerSecond?.median.short }),
            ("p50 us", { $0.p50?.short }),
            ("p99 us", { Self.percentile($0.p99, of: $0) }),
            ("p99.9 us", { Self.percentile($0.p999, of: $0) }),
            ("to raw", { $0.ratioToRaw?.median.formatted(2) }),
            ("(min-max)", { $0.ratioToRaw.map { "\($0.min.formatted(2))-\($0.max.formatted(2))" } }),
            ("to plain", { $0.ratioToPlain?.median.formatted(2) }),
            ("cmds/op", { $0.commandsPerOp?.formatted(2) }),
            ("client us/op", { $0.clientMicrosecondsPerOp?.formatted(1) }),
            ("server cpu us/op", { $0.serverProcessorMicrosecondsPerOp?.formatted(1) }),
            ("acquire us", { $0.halves?.acquire.formatted(1) }),
            ("release us", { $0.halves?.release.formatted(1) }),
            ("connection us", { $0.database?.microseconds.short }),
            ("lock wait us", { $0.database?.waiting.short }),
            ("fairness", { $0.fairness?.formatted(2) }),
            ("errors", { "\($0.errors)" }),
        ]
    }

    /// A dash: measured, but too seldom.
    private static func percentile(_ figure: Double?, of row: ResultRow) -> String? {
        figure?.short ?? (row.p50 == nil ? nil : "-")
    }
}
