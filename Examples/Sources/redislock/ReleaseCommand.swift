import ArgumentParser
import RedislockKit

struct ReleaseCommand: Operation {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "release",
        abstract: "Releases a lock that redislock acquire has left held.",
        usage: "redislock release [options] --key <key>",
        discussion: """
            This command reads the lock's handle from REDISLOCK_HANDLE. For an example, see
            "redislock acquire --help". If someone else holds the lock by now, they keep it.
            The command waits only for servers that fail.

            EXIT STATUS
              0   The lock was held until now, and is released.
              64  The arguments or the handle are invalid.
              69  Redis is unreachable, or too few nodes respond, for the whole --wait.
              70  redislock had an internal error.
              74  The lock has expired or was broken, or the handle was used before.
              78  Redis rejected the credentials, or the Redis user lacks a permission.
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var lock: KeyOption
    @OptionGroup var wait: WaitOptions
    @OptionGroup var fleet: FleetOptions
    @OptionGroup var log: VerboseFlag

    func prepare() throws -> Job {
        let handle = try DetachedLock.handleFromEnvironment()
        let set = try nodes.nodeSet(fleet)
        let detached = DetachedLock(lock.key, on: set, logger: log.logger(for: set))
        return Job(run: { [wait = wait.limit] in await detached.release(handle, wait: wait) })
    }
}
