import ArgumentParser
import RedislockKit

struct InitCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Initializes new Redis servers, so that they grant locks without an initial delay.",
        discussion: """
            Run this command once, when you set up servers for Redlock or for the failover
            guard, and before you start your clients. Give it the options or variables that
            they use. It does not ask for confirmation, and it prints one line on stdout
            for each node. For example:
              redislock init --node redis://a --node redis://b --node redis://c

            Under Redlock, a new node looks like one that has lost its data, including
            locks that are still held. It therefore does not vote (take part in granting
            locks) for a little longer than --maximum-ttl. This command writes the record
            that such a node lacks, so that the node votes at once.

            Under the failover guard, a new master pauses for the same time, and this
            command ends the pause. Run it when the replicas are online.

            The command changes nothing if any node is unreachable or already stores
            fencing tokens. Tokens show that the servers have granted locks before, so a
            node without tokens has lost its data. In that case, wait until the node votes
            again by itself. --force initializes the nodes anyway, so use it only if you
            know that nobody holds a lock. In a Cluster, or without a key prefix, the
            Redis user needs the SCAN permission to look for tokens. Except under Redlock,
            the command also changes nothing if its scan finds clients in a lock's queue.

            The command sees only the tokens of its own --key-prefix. Do not run it while
            clients without that prefix hold the same keys under their full names.

            EXIT STATUS
              0   All nodes are initialized and can vote.
              64  The arguments are invalid.
              69  A node is unreachable, or a master has too few replicas. Try again when
                  they are online.
              70  redislock had an internal error, or could not write its output.
              78  A node stores fencing tokens or waiters, or rejected the credentials or a
                  command.
              Without --force, if one node is unreachable or causes status 78, the other
              nodes are not changed either.
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var fleet: FleetOptions

    @Flag(help: "Initialize the nodes even if they store fencing tokens. Use this only when nobody holds a lock.")
    var force = false

    @OptionGroup var log: VerboseFlag

    func prepare() throws -> Job {
        let set = try nodes.nodeSet(fleet)
        let shot = OneShot(nodes: set, logger: log.logger(for: set))
        return Job(run: { [force] in await shot.initialize(force: force) })
    }
}
