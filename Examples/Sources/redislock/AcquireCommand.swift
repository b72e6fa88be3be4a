import ArgumentParser
import RedislockKit

struct AcquireCommand: Operation {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "acquire",
        abstract: "Takes a lock and leaves it held, so that a later step can release it.",
        usage: "redislock acquire [options] --key <key> [--resume]",
        discussion: """
            This command prints REDISLOCK_HANDLE=... and REDISLOCK_FENCING_TOKEN=..., one on
            each line. Pass the handle to the later step in its environment:
              lock=$(redislock acquire --key staging) || exit
              export $(echo "$lock")
              ./migrate.sh
              redislock release --key staging

            release, run --resume and acquire --resume take the lock over. A handle works
            only once, so acquire --resume prints a new one. Keep it out of logs.

            Nobody renews the lock, so it expires after --ttl. If one command does all the
            work, prefer redislock run, which renews the lock. Only a plain exclusive lock
            can be left held.

            EXIT STATUS
              0   The lock is held.
              64  The arguments or the handle are invalid, or the name is in use with a
                  queued mode, such as run --shared.
              69  Redis is unreachable, or too few nodes respond or vote.
              70  redislock had an internal error, or could not write its output.
              74  With --resume: the lock was lost, or the handle was used before.
              75  Someone else held the lock for the whole --wait.
              78  Redis rejected the credentials, or the Redis user lacks a permission.
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var lock: KeyOption

    @Option(
        help: ArgumentHelp(
            "How long the lock stays held, from 100ms to --maximum-ttl, which is also the default.",
            valueName: "duration"),
        transform: duration)
    var ttl: Duration?

    @OptionGroup var wait: WaitOptions

    @Flag(
        help: """
            Take the lock over with the handle in REDISLOCK_HANDLE, for another --ttl. Without --ttl, the lock never \
            gets shorter. This waits only for servers that fail.
            """)
    var resume: Bool = false

    @Option(
        help: ArgumentHelp(
            "The name that status and list show for this holder. The default is the host name and the process id.",
            valueName: "name"))
    var holder: String?

    @OptionGroup var fleet: FleetOptions
    @OptionGroup var log: VerboseFlag

    func prepare() throws -> Job {
        let handle = resume ? try DetachedLock.handleFromEnvironment() : nil
        let set = try nodes.nodeSet(fleet)
        guard (.milliseconds(100)...set.maximumTTL).contains(ttl ?? set.maximumTTL) else {
            throw ValidationError(
                "--ttl must be between 100ms and --maximum-ttl, which is \(set.maximumTTL.forPeople). On a single server "
                    + "without --restart-guard or the failover guard, raise --maximum-ttl. Elsewhere all clients must agree on it, and it lengthens every "
                    + "pause, so use redislock run around the job, or a separate server")
        }
        let detached = DetachedLock(lock.key, on: set, logger: log.logger(for: set))
        return Job.cancelledBySignal { [ttl, wait = wait.limit, holder] in
            await detached.acquire(resuming: handle, ttl: ttl, wait: wait, holderName: holder)
        }
    }
}
