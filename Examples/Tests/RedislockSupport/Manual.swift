import Foundation
import TestSupport
import Testing

/// The recipes of the manual, as a reader would copy them.
package enum Manual {
    package static func page(_ name: String) throws -> String {
        let root = (0..<4).reduce(URL(fileURLWithPath: #filePath)) { url, _ in url.deletingLastPathComponent() }
        return try String(contentsOf: root.appendingPathComponent("docs/\(name)"), encoding: .utf8)
    }

    /// Returns the only code block that contains `words`.
    package static func recipe(with words: String, in name: String = "programs/redislock.md") throws -> String {
        let blocks = try page(name).components(separatedBy: "```").enumerated().filter { !$0.offset.isMultiple(of: 2) }
        let found = blocks.map(\.element).filter { $0.contains(words) }
        try #require(found.count == 1, "\(found.count) recipes of \(name) have \(words)")
        return found[0].trimmingCharacters(in: .newlines)
    }

    /// Creates the Redis user of a recipe, with the password "secret".
    package static func addUser(_ words: String, to server: RedisTestServer, in name: String = "operating/redis.md")
        throws
    {
        let rule = try recipe(with: words, in: name).replacing("PASSWORD", with: "secret")
        try #require(try server.send(rule.split(separator: " ").map(String.init)) == .text("OK"))
    }

    /// Runs `lines` in a shell. Each `./NAME.sh` prints its name, and `date` reports `now` if that is not empty.
    package static func run(_ lines: String, on url: String, now: String = "") async throws -> Tool.Finished {
        let prelude = """
            set -e
            PATH='\(Tool.path.removingLastComponent())':$PATH
            date() { case "$*" in *-d*) command date "$@" ;; *) command date -d "${NOW:-now}" "$@" ;; esac; }
            """
        let script = lines.replacing("redis://redis.internal", with: url).replacing(#/\.\/(\w+)\.sh/#) {
            "echo \($0.1)"
        }
        .replacing(#/redislock \w+/#) { "\($0.0) --connect-timeout 20s --node-timeout 3s" }
        return try await Tool.run(
            .name("sh"), ["-c", "\(prelude)\n\(script)"],
            environment: ["REDISLOCK_NODES": url, "NOW": now, "TZ": "UTC"])
    }
}
