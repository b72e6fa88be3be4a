import Foundation

/// A chart that `scripts/bench-charts` has drawn from a report's JSON lines.
struct Chart {
    /// The name of the chart's file.
    var name: String
    var svg: Data

    /// The path is derived from this source file's, because the harness runs in the checkout in which it was built.
    private static let script = (1...5).reduce(URL(fileURLWithPath: #filePath)) { url, _ in
        url.deletingLastPathComponent()
    }.appendingPathComponent("scripts/bench-charts").path

    static func draw(_ report: Report) async throws -> [Chart] {
        try await OwnFolder.with("charts") { folder in
            let (lines, pictures) = ("\(folder)/run.json", "\(folder)/charts")
            try report.jsonLines().write(toFile: lines, atomically: false, encoding: .utf8)
            _ = try await Program.run("/usr/bin/env", ["TMPDIR=\(folder)", script, lines, pictures])
            return try FileManager.default.contentsOfDirectory(atPath: pictures).sorted().map {
                Chart(name: $0, svg: try Data(contentsOf: URL(fileURLWithPath: "\(pictures)/\($0)")))
            }
        }
    }
}
