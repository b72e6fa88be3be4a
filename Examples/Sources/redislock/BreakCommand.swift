import ArgumentParser
import RedislockKit

struct BreakCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "break",
        abstract: "Takes a lock away from its holder.",
        usage: "redislock break [options] --key <key> [--yes]",
        discussion: """
            Use this command when a holder hangs and you cannot stop it on its machine:
              redislock break --key deploy --yes

            Without --yes, it only shows what it would do, and exits with status 64. A key
            that has no expiry is no lock, and is never removed.

            The holder notices the loss at its next renewal, within a third of its ttl.
            Until then, two processes may both believe that they hold the lock, and only
            their fencing tokens tell them apart. The nodes keep their record of tokens,
            so the next holder gets a greater token.

            With several nodes, the lock is removed from every node that responds, and a
            majority must respond. On the other nodes, the lock expires by itself.

            EXIT STATUS
              0   The lock was removed, or nobody held it.
              64  The arguments are invalid, or --yes is missing.
              69  Redis is unreachable, or too few nodes responded.
              70  redislock had an internal error, or could not write its output.
              78  The key is no lock, Redis rejected the credentials, or the Redis user
                  lacks a permission.
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var fleet: FleetOptions
    @OptionGroup var lock: KeyOption

    @Flag(help: "Remove the lock. Without this flag, nothing is changed.")
    var yes = false

    @OptionGroup var log: VerboseFlag

    func prepare() throws -> Job {
        let set = try nodes.nodeSet(fleet)
        let shot = OneShot(nodes: set, logger: log.logger(for: set))
        return Job(run: { [key = lock.key, yes] in await shot.breakLock(key, confirmed: yes) })
    }
}
