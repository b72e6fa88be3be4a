import Hiredis
import RedisLocks

/// Commands on a real connection: encoded, written, read, decoded, and the caller resumed.
///
/// The difference between two of them is what the longer reply costs.
public struct Exchange: Sendable {
    /// The name in reports and in the thresholds file.
    public let name: String
    private let command: RedisCommand

    /// The shortest possible reply, and one that has the shape of a grant.
    public static let all = [
        Exchange(name: "command, short reply", command: RedisCommand("PING")),
        Exchange(
            name: "command, reply of a grant",
            command: RedisCommand("EVAL", "return {'granted', 1795551474000001, 1795551474000001}", "0")),
    ]

    /// Sends the command `count` times in sequence. The connection is opened before `begin` and closed after `end`.
    public func run(_ count: Int, url: String, begin: () -> Void, end: () -> Void) async throws {
        let client = try RedisClient(url: RedisURL(url))
        for number in 0..<count + 100 {
            if number == 100 { begin() }
            _ = try await client.command(command, timeout: .seconds(10))
        }
        end()
        await client.close(timeout: .seconds(1))
    }
}
