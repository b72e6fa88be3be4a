import ArgumentParser
import RedislockKit

struct LeaderCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "leader",
        abstract: "Shows which candidate is the leader, without taking the lock.",
        usage: "redislock leader [options] --key <key> [--follow] [--json]",
        discussion: """
            Start each candidate with run --metadata, and then ask for the leader:
              redislock run --key indexer --fair --metadata 10.0.0.7:8080 -- ./indexer
              redislock leader --key indexer

            The output is one line with the leader's fencing token, a space and the
            leader's metadata, or "none" if there is no leader. Control characters are
            escaped, as in \\u001b. The leader may have changed by the time you read the
            line.

            With --json, each line is one object:
              { "key": "indexer", "token": 1795476033000001 | null,
                "metadata": "10.0.0.7:8080" | null }

            EXIT STATUS
              0   The query succeeded, whether or not there is a leader.
              64  The arguments are invalid.
              69  Redis is unreachable, or too few nodes responded.
              70  redislock had an internal error, or could not write its output.
              78  Redis rejected the credentials, or the Redis user lacks a permission.
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var fleet: FleetOptions
    @OptionGroup var lock: KeyOption

    @Flag(
        name: .shortAndLong,
        help: """
            Keep running, and print a line whenever the leader changes. A very short term may be missed, and \
            during a Redis outage only a failing login is reported, on stderr.
            """)
    var follow = false

    @Flag(help: "Print the result as JSON.")
    var json = false

    @OptionGroup var log: VerboseFlag

    func prepare() throws -> Job {
        let set = try nodes.nodeSet(fleet)
        let shot = OneShot(nodes: set, logger: log.logger(for: set))
        return Job(run: { [key = lock.key, follow, json] in await shot.leader(of: key, follow: follow, asJSON: json) })
    }
}
