import Foundation
import TestSupport

/// A folder with a database, the matching Redis data, and the answers of the version that wrote both.
struct Fixture: CustomStringConvertible {
    struct Answer: Codable {
        let call: Call
        let answer: [String]
    }

    static let home = URL(filePath: #filePath).deletingLastPathComponent().path + "/Fixtures"

    static let committed = StoreKind.allCases.flatMap { kind in
        ((try? entries(of: home)) ?? []).filter { $0.hasPrefix("\(kind)-") }.sorted { ($0.count, $0) < ($1.count, $1) }
            .map { Fixture(kind: kind, folder: "\(home)/\($0)") }
    }

    let kind: StoreKind
    let folder: String

    var description: String { URL(filePath: folder).lastPathComponent }

    func answers() throws -> [Answer] { try load("answers") }

    func restore(_ database: any Database, _ redis: RedisTestServer) async throws {
        try await database.restore(from: folder)
        try await database.setClock(to: Writer.end)
        for command: [String] in try load("redis") {
            if case .error(let message) = try redis.send(command) { throw TestSupportError(message) }
        }
    }

    func save(_ answers: [Answer]) throws { try save(answers, as: "answers") }

    /// Saves the commands that recreate the keys, without their expiry, because every version of Redis accepts those.
    func save(_ redis: RedisTestServer) throws {
        func list(_ command: String...) throws -> [TestReply] {
            guard case .array(let elements) = try redis.send(command) else { throw TestSupportError("\(command)") }
            return elements
        }
        var commands: [[String]] = []
        for key in try list("KEYS", "*").map(\.description).sorted() {
            if try redis.command("TYPE", key) == "stream" {
                // No field of an entry has a line break.
                commands += try list("XRANGE", key, "-", "+").map {
                    ["XADD", key] + $0.description.components(separatedBy: "\n")
                }
            } else {
                commands += try list("ZRANGE", key, "0", "-1").map(\.description).map {
                    ["ZADD", key, try redis.command("ZSCORE", key, $0), $0]
                }
            }
        }
        try save(commands, as: "redis")
    }

    private func load<Value: Decodable>(_ name: String) throws -> [Value] {
        try readText("\(folder)/\(name).jsonl").split(separator: "\n").map {
            try JSONDecoder().decode(Value.self, from: Data($0.utf8))
        }
    }

    private func save(_ values: [some Encodable], as name: String) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let lines = try values.map { String(decoding: try encoder.encode($0), as: UTF8.self) + "\n" }
        try writeText(lines.joined(), to: "\(folder)/\(name).jsonl")
    }
}
