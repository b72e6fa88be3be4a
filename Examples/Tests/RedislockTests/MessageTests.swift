import Foundation
import RedislockKit
import RedislockSupport
import SuiteSupport
import Testing

@Suite("Settings, flags and documents that messages mention", .timeLimit(.minutes(5)))
struct MessageTests {
    private static let root = URL(fileURLWithPath: #filePath).appendingPathComponent("../../../..").standardized
    private static let library = ["Sources/Hiredis", "Sources/RedisLocks"]
    private static let tool = ["Examples/Sources/redislock", "Examples/Sources/RedislockKit"]

    /// Returns the Swift code in these folders without comments, so any backtick in it belongs to a message.
    private func code(in folders: [String]) throws -> String {
        var lines: [Substring] = []
        for folder in folders.map({ Self.root.appendingPathComponent($0).path }) {
            for file in try FileManager.default.subpathsOfDirectory(atPath: folder) where file.hasSuffix(".swift") {
                // The demonstration passes options to redis-server.
                if file.hasPrefix("Demo/") { continue }
                lines += try String(contentsOfFile: "\(folder)/\(file)", encoding: .utf8).split(separator: "\n")
            }
        }
        return lines.filter { !$0.drop(while: \.isWhitespace).hasPrefix("//") }.joined(separator: "\n")
    }

    private func matches(of pattern: String, in text: String) throws -> Set<String> {
        let found = try NSRegularExpression(pattern: pattern).matches(
            in: text, range: NSRange(text.startIndex..., in: text))
        let words = found.map { (text as NSString).substring(with: $0.range(at: 1)) }
        return Set(words)
    }

    @Test("Each setting that a library message names exists, and redislock replaces it with its flag")
    func settings() throws {
        let library = try code(in: Self.library)
        let declared = try matches(of: #"public (?:static )?(?:var|let|func) (\w+)"#, in: library)
        let named = try matches(of: #"`\.?(?:\w+\.)?([a-z]+[A-Z]\w*)`"#, in: library)
        #expect(named.count > 10 && named.subtracting(declared).isEmpty, "\(named.subtracting(declared))")
        // redislock never gives these settings invalid values, or replaces them only as part of a longer phrase.
        let unreachable: Set = [
            "maximumWaiters", "maximumNamesPerLock", "maximumCount", "maximumTime", "clientName",
            "shutdownGrace", "minimumValidity", "earlyWarning", "unsafePauseOnly", "unsafeOff", "restartGuard",
            "takesLocks", "checkReady", "jobService", "dismissRun", "repeatRun",
        ]
        for setting in named.subtracting(unreachable) {
            #expect(Failure(.usage, "`\(setting)`").sentence.hasPrefix("--"), "\(setting)")
        }
    }

    @Test("Each flag and subcommand that a message names exists in redislock")
    func flags() async throws {
        let known = try Released.commandLine(try await Tool.run("--experimental-dump-help").output).flatMap {
            $0.split(separator: " ")
        }
        let text = try code(in: Self.library + Self.tool)
        let named = try matches(of: #"[ "](--[a-z][a-z-]+)"#, in: text).union(
            matches(of: #"`redislock (\w+)"#, in: text))
        // These flags belong to redis-cli, timeout, sudo, reservation-service and the argument parser.
        let unknown = named.subtracting(known.map(String.init)).subtracting([
            "--cluster", "--foreground", "--preserve-env", "--maximum-token-lead", "--generate-completion-script",
        ])
        #expect(named.count > 30 && unknown.isEmpty, "\(unknown)")
    }

    @Test("Each page and heading that a message links to exists in the manual")
    func documents() throws {
        let text = try code(in: Self.library + Self.tool)
        #expect(!text.contains("in the documentation"))
        for parts in try matches(of: #"(docs/[\w./#-]+)"#, in: text).map({ $0.split(separator: "#") }) {
            let page = try String(contentsOf: Self.root.appendingPathComponent(String(parts[0])), encoding: .utf8)
            #expect(
                parts.count == 1 || page.lowercased().contains("# \(parts[1].replacing("-", with: " "))\n"), "\(parts)")
        }
    }
}
