import ArgumentParser
import RedislockKit

struct InitCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Marks new Redlock nodes as new, so that they vote without a quarantine.",
        discussion: """
            Among several nodes, one without a record of its own (redis-locks:boot) may
            have forgotten locks that are still held, and does not vote for a little
            longer than --maximum-ttl. For nodes that never voted this writes the record:
            once, when the fleet is set up. It asks nothing.

            Nothing is changed when any of the nodes holds fencing tokens or cannot be
            asked: then the fleet has voted, and a node without tokens has lost them.
            Give it the time instead. With --force all are initialized all the same: only
            if you know that nobody holds a lock. To look for tokens it needs SCAN, which
            nothing else here does. One line on stdout for each node.

            EXIT STATUS
              0   all nodes vote
              64  bad arguments
              69  a node could not be reached; without --force no other was changed
              70  an error in redislock, or the answer could not be written
              78  a node holds fencing tokens, or refuses the credentials or a command;
                  without --force no other was changed
            """
    )

    @OptionGroup var nodes: NodeOptions

    @Flag(help: "Initialize nodes that hold fencing tokens, too. Only when nobody holds a lock.")
    var force = false

    @OptionGroup var log: VerboseFlag

    func prepare() throws -> Job {
        let set = try nodes.nodeSet()
        let shot = OneShot(nodes: set, logger: log.logger(for: set))
        return Job(run: { [force] in await shot.initialize(force: force) })
    }
}
