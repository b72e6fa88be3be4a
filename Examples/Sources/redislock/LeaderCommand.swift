import ArgumentParser
import RedislockKit

struct LeaderCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "leader",
        abstract: "Says who leads among the candidates for a lock. Takes no lock.",
        usage: "redislock leader [options] --key <key> [--follow] [--json]",
        discussion: """
            Candidates are started with: redislock run --fair --metadata <text>

            Prints one line: the leader's fencing token, a space and its metadata, or
            "none". Control characters are written as \\u001b is. The leader may have
            changed by the time that the line is read.

            With --json, each line is one object:
              { "key": "indexer", "token": 1795476033000001 | null,
                "metadata": "10.0.0.7:8080" | null }

            EXIT STATUS
              0   the question was answered, whether somebody leads or not
              64  bad arguments
              69  Redis cannot be reached, or too few nodes answer
              70  an error in redislock, or the answer could not be written
              78  Redis refuses the credentials or lacks a permission
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var fleet: FleetOptions
    @OptionGroup var lock: KeyOption

    @Flag(
        name: .shortAndLong,
        help: "Go on, with a line for each change. May skip a short reign, and is silent during an outage of Redis.")
    var follow = false

    @Flag(help: "Answer in JSON.")
    var json = false

    @OptionGroup var log: VerboseFlag

    func prepare() throws -> Job {
        let set = try nodes.nodeSet(fleet)
        let shot = OneShot(nodes: set, logger: log.logger(for: set))
        return Job(run: { [key = lock.key, follow, json] in await shot.leader(of: key, follow: follow, asJSON: json) })
    }
}
