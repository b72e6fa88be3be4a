/// Bars for what only contested names have: changes of owner, shares, and the rest of `extra` that is worth a picture.
struct ContentionCharts {
    private struct Kind {
        var name: String
        var title: String
        var note: String
        /// A name of `extra`.
        var figure: String
        /// Raw loops have no owners; what they reach is `ops_per_s`.
        var hasBaseline = false
        var reference: Double?
        var digits = 0
    }

    private let rows: [ResultRow]

    init(_ rows: [ResultRow]) {
        self.rows = rows
    }

    var all: [Picture] {
        Self.kinds.compactMap { kind in
            Picture(
                name: kind.name, title: kind.title, note: kind.note, hasTargets: true, bars: groups(kind),
                reference: kind.reference)
        }
    }

    private static let kinds = [
        Kind(
            name: "contention-owners", title: "Changes of owner per second",
            note: """
                How often another task had the name than the time before. The raw loop has no rival: it takes the name and \
                gives it back, one after the other.
                """,
            figure: "owner_changes_per_s", hasBaseline: true),
        Kind(
            name: "contention-ratio", title: "Changes of owner, by the raw loop's pairs",
            note: "1 is what a single client without rivals reaches in the same round.",
            figure: "owner_changes_to_raw", reference: 1, digits: 2),
        Kind(
            name: "contention-share", title: "The poorest process' share",
            note: "Its part of all holds, by an equal part: 1 is fair.", figure: "least_share", reference: 1, digits: 2),
        Kind(
            name: "contention-ideal", title: "Share of the ideal, when each holds the lock for 2 ms",
            note: "1 is 500 changes of owner per second, with nothing between them.", figure: "share_of_ideal",
            reference: 1,
            digits: 2),
    ]

    private func groups(_ kind: Kind) -> [BarChart.Group] {
        var groups: [BarChart.Group] = []
        for row in rows where row.workload != "wake" {
            let contested = rows.contains { $0.workload == row.workload && $0.extra[kind.figure] != nil }
            let isBaseline = kind.hasBaseline && row.impl.hasPrefix("raw")
            // A lone loop is one owner after the other.
            guard contested, let value = row.extra[kind.figure] ?? (isBaseline ? row.opsPerSecond?.median : nil),
                isBaseline || !row.impl.hasPrefix("raw")
            else { continue }
            let bar = BarChart.Bar(
                label: row.impl, value: value, least: row.spreads[kind.figure]?.min,
                greatest: row.spreads[kind.figure]?.max, target: row.targets.first { $0.of == kind.figure }?.value,
                series: isBaseline ? "raw" : row.impl.contains("no hand-off") ? "plain" : "library",
                text: kind.digits == 0 ? value.short : value.formatted(kind.digits))
            let title = "\(row.workload), \(row.nodes) node\(row.nodes == 1 ? "" : "s")"
            if groups.last?.title == title {
                groups[groups.count - 1].bars.append(bar)
            } else {
                groups.append(BarChart.Group(title: title, bars: [bar]))
            }
        }
        return groups
    }
}
