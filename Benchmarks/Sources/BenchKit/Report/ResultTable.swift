/// Formats rows with the same unit as a table. Columns that are empty in all rows are omitted.
struct ResultTable {
    var rows: [ResultRow]

    private typealias Column = (title: String, cell: (ResultRow) -> String?)

    var tables: [TextTable] { [summary, table].compactMap { $0 } }

    var table: TextTable {
        let columns = columns
        var table = TextTable(columns.map(\.title), leftColumns: 1)
        for row in rows { table.add(columns.map { $0.cell(row) ?? "" }) }
        return table.withoutEmptyColumns
    }

    /// The figures that have no column, with one line for each row that has any.
    var notes: [String] {
        rows.compactMap { row in
            let text = Figure.text(of: row, without: figures + ["ratio_to_against"])
            return text.isEmpty ? nil : "\(row.label): \(text)"
        }
    }

    /// The workload-specific figures that are important enough to get a column.
    private var figures: [String] {
        guard isSale else {
            return [
                "least_share", "longest_wait_ms", "near_holds_per_s", "far_holds_per_s", "scripts_per_hold",
                "failed_percent", "peak_mib", "greatest_lag_ms", "bystander_p50_ms", "bystander_max_ms", "turn_percent",
            ]
        }
        return ["buyers"] + FlashSale.outcomes + [
            "decided_in_1s_percent", "decision_p50_ms", "decision_p99_ms", "sold_out_after_s",
        ]
    }

    /// A flash sale's table omits throughput and latencies, which cover only the few buyers who got a unit.
    var isSale: Bool { rows.contains { $0.extra["buyers"] != nil } }

    private var columns: [Column] {
        let missing = isSale ? "never" : nil
        let own: [Column] = figures.map { name in (Figure.title(name), { $0.extra[name]?.plain ?? missing }) }
        return place + (isSale ? own : speed + own + cost) + [("errors", { "\($0.errors)" })]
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
            ("to other commit", { $0.spreads["ratio_to_against"].map { "\($0.median.formatted(2)) (\($0.range))" } }),
            ("to raw", { $0.ratioToRaw?.median.formatted(2) }),
            ("(min-max)", { $0.ratioToRaw?.range }),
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

    /// A table of holds per second, with a line per strategy and a column per store. It has only the rows with a
    /// `cell`.
    var summary: TextTable? {
        let cells = rows.compactMap { row in
            row.cell.map { cell in
                let line = cell.line + Figure.suffix(for: row.roundTrip?.added ?? .zero)
                return (place: ResultRow.Cell(line: line, column: cell.column), speed: row.opsPerSecond?.median.short)
            }
        }
        guard !cells.isEmpty else { return nil }
        let columns = cells.map(\.place.column).distinct
        var table = TextTable(["holds/s"] + columns, leftColumns: 1)
        for line in cells.map(\.place.line).distinct {
            table.add(
                [line]
                    + columns.map { column in cells.first { $0.place == .init(line: line, column: column) }?.speed ?? ""
                    })
        }
        return table
    }

    /// A dash means that there were too few samples for this percentile.
    private static func percentile(_ figure: Double?, of row: ResultRow) -> String? {
        figure?.short ?? (row.p50 == nil ? nil : "-")
    }
}

extension Spread {
    fileprivate var range: String { "\(min.formatted(2))-\(max.formatted(2))" }
}

extension Array where Element: Hashable {
    /// The elements without duplicates, in the order of their first occurrence.
    var distinct: [Element] {
        var seen: Set<Element> = []
        return filter { seen.insert($0).inserted }
    }
}
