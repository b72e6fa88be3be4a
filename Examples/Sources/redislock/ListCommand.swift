import ArgumentParser
import RedislockKit

struct ListCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "Lists the locks that are held, and who holds them. Takes no lock.",
        usage: "redislock list [options] [--prefix <text>] [--json]",
        discussion: """
            Prints a table with each lock's mode, the time until it expires, the number of
            waiters in its queue, and its holders. Those who wait for a plain lock are
            counted only if it has a queue. A lock whose holder has no name is marked as
            probable, because another program could have stored such a value.

            It needs the permission SCAN. It searches each server for at most 30 s and
            100,000 matching keys, and says on stderr when it stops at a limit.

            EXIT STATUS
              0   the locks were listed, perhaps only up to a limit
              64  bad arguments
              69  Redis, too many nodes, or a shard of a Cluster cannot be reached
              70  an error in redislock, or the answer could not be written
              78  Redis refuses the credentials or lacks a permission

            With --json, one object on stdout:
              { "locks": [ { "key": "nightly", "holder_names": [ "web-3/4711" ],
                             "mode": "exclusive" | "shared" | "semaphore" | "leader",
                             "remaining_ms": 7412, "waiting": 0, "probable": false } ],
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

    @Flag(help: "Answer in JSON.")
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
