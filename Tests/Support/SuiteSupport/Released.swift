import Foundation
import Testing

/// The lists in Tests/Compatibility/Released.
package enum Released {
    /// Fails for each line of `file` that begins with one of `beginnings` and is not among `found`.
    ///
    /// Tests/Compatibility/add-release sets `REDIS_LOCKS_FOUND` to a folder, in which this collects the lines found for
    /// each list.
    package static func expect(
        _ beginnings: String..., of file: String, in found: some Sequence<String>,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        let found = Set(found)
        if let folder = ProcessInfo.processInfo.environment["REDIS_LOCKS_FOUND"] {
            let lines = found.filter { line in beginnings.contains { line.hasPrefix("\($0) ") } }
            try lines.map { "\($0)\n" }.joined()
                .write(toFile: "\(folder)/\(file).\(UUID())", atomically: false, encoding: .utf8)
        }
        for line in try beginnings.flatMap({ try lines($0, of: file) }) where !found.contains(line) {
            Issue.record("Released, and gone or changed: \(line) (\(file))", sourceLocation: sourceLocation)
        }
    }

    /// The lines that begin with these words, without their comments. Fails if there are none.
    package static func lines(_ beginning: String, of file: String) throws -> [String] {
        let lines = try text(of: file).split(separator: "\n").filter { $0.hasPrefix("\(beginning) ") }
        try #require(!lines.isEmpty, "No line of \(file) begins with \(beginning)")
        return lines.map { $0.prefix { $0 != "#" }.trimmingCharacters(in: .whitespaces) }
    }

    /// The version of the latest release.
    package static func latestVersion() throws -> String {
        let line = try #require(try text(of: "releases.txt").split(separator: "\n").last)
        return String(line.prefix { $0 != " " })
    }

    private static func text(of file: String) throws -> String {
        let root = URL(fileURLWithPath: #filePath).resolvingSymlinksInPath().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        return try String(contentsOf: root.appendingPathComponent("Compatibility/Released/\(file)"), encoding: .utf8)
    }

    /// Formats a metric as in the list.
    package static func metric(_ words: String..., labels: [String]) -> [String] {
        ([words] + labels.map { words + [$0] }).map { $0.joined(separator: " ") }
    }

    /// The commands, flags and choices in the output of `--experimental-dump-help`, including hidden ones, formatted as
    /// in the lists.
    package static func commandLine(_ dump: String) throws -> [String] {
        try JSONDecoder().decode(Dump.self, from: Data(dump.utf8)).command.lines(at: [])
            .map { $0.joined(separator: " ") }
    }

    private struct Dump: Decodable {
        let command: Command
    }

    private struct Command: Decodable {
        let commandName: String
        let aliases: [String]?
        let subcommands: [Command]?
        let arguments: [Argument]?

        func lines(at path: [String]) -> [[String]] {
            var lines = (arguments ?? []).flatMap { $0.lines(at: path) }
            for command in subcommands ?? [] {
                for name in [command.commandName] + (command.aliases ?? []) {
                    lines.append(["command"] + path + [name])
                    lines += command.lines(at: path + [name])
                }
            }
            return lines
        }
    }

    private struct Argument: Decodable {
        struct Name: Decodable {
            let kind: String
            let name: String
        }

        let kind: String
        let names: [Name]?
        let isRepeating: Bool
        let allValues: [String]?

        func lines(at path: [String]) -> [[String]] {
            var lines: [[String]] = []
            for name in names ?? [] {
                let flag = path + [(name.kind == "long" ? "--" : "-") + name.name]
                lines.append(["flag"] + flag + (kind == "option" ? ["VALUE"] : []))
                if isRepeating { lines.append(["flag"] + flag + ["VALUE..."]) }
                for value in allValues ?? [] { lines.append(["choice"] + flag + [value]) }
            }
            return lines
        }
    }
}
