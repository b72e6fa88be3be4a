import ArgumentParser
import RedislockKit

struct ListCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "Lists the held locks and their holders, without taking a lock.",
        usage: "redislock list [options] [--prefix <text>] [--json]",
        discussion: """
            To list the held locks whose names begin with "nightly":
              redislock list --prefix nightly

            The table shows each lock's mode, the time until it expires, the number of
            waiters in its queue, and its holders. A plain exclusive lock has no queue, so
            its number is unknown, and shown as "-". If a holder has no name, its lock is
            marked "probable", because the key could also belong to another program.

            The Redis user needs the SCAN permission. The search of each server stops after
            30 s or 100,000 locks, and probable locks are left out first. If it stops at a
            limit, a message on stderr says so.

            EXIT STATUS
              0   The locks were listed, possibly only up to a limit.
              64  The arguments are invalid.
              69  Redis, too many nodes, or a shard of a Cluster is unreachable.
              70  redislock had an internal error, or could not write its output.
              78  Redis rejected the credentials, or the Redis user lacks a permission.

            With --json, the output is one object:
              { "locks": [ { "key": "nightly", "holder_names": [ "web-3/4711" ],
                             "mode": "exclusive" | "shared" | "semaphore" | "leader",
                             "remaining_ms": 7412, "waiting": 3 | null,
                             "probable": false } ],
                "truncated": false, "problems": [ "why a server could not be asked" ] }
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var fleet: FleetOptions

    @Option(
        help: ArgumentHelp(
            "List only the locks whose names begin with this text. It is not a pattern.", valueName: "text"))
    var prefix: String = ""

    @Option(help: ArgumentHelp("List at most this many locks.", valueName: "n"))
    var maximum: Int = 1000

    @Flag(help: "Print the result as JSON.")
    var json: Bool = false

    @OptionGroup var log: VerboseFlag

    func validate() throws {
        guard maximum > 0 else { throw ValidationError("--maximum must be 1 or more") }
    }

    func prepare() throws -> Job {
        let set = try nodes.nodeSet(fleet)
        let shot = OneShot(nodes: set, logger: log.logger(for: set))
        return Job(run: { [prefix, maximum, json] in await shot.list(prefix: prefix, limit: maximum, asJSON: json) })
    }
}
