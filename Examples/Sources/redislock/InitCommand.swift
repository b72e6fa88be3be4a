import ArgumentParser
import RedislockKit

struct InitCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Marks new servers as new, so that they grant locks without a quarantine or a pause.",
        discussion: """
            Among several nodes, one without a record of its own (redis-locks:boot) may
            have forgotten locks that are still held, and does not vote for a little
            longer than --maximum-ttl. For nodes that never voted this writes the record:
            once, when the fleet is set up. It asks nothing.

            Under the failover guard a new master pauses as long, and this ends the pause.
            Run it when the replicas are online, with the options that the fleet has.

            Nothing is changed when any of the nodes holds fencing tokens or cannot be
            asked: then the fleet has voted, and a node without tokens has lost them.
            Give it the time instead. With --force all are initialized all the same: only
            if you know that nobody holds a lock. To look for tokens it needs SCAN. It
            prints one line on stdout for each node.

            EXIT STATUS
              0   all nodes vote
              64  bad arguments
              69  a node could not be reached; without --force no other was changed.
                  Or a master lacks replicas: run it again when they are online
              70  an error in redislock, or the answer could not be written
              78  a node holds fencing tokens, or refuses the credentials or a command;
                  without --force no other was changed
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var fleet: FleetOptions

    @Flag(help: "Initialize nodes that hold fencing tokens, too. Only when nobody holds a lock.")
    var force = false

    @OptionGroup var log: VerboseFlag

    func prepare() throws -> Job {
        let set = try nodes.nodeSet(fleet)
        let shot = OneShot(nodes: set, logger: log.logger(for: set))
        return Job(run: { [force] in await shot.initialize(force: force) })
    }
}
