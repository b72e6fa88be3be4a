import ArgumentParser
import RedislockKit

struct AcquireCommand: Operation {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "acquire",
        abstract: "Takes a lock and leaves it held, so that a later step can release it.",
        usage: "redislock acquire [options] --key <key> --ttl <duration> [--resume]",
        discussion: """
            This command prints REDISLOCK_HANDLE=... and REDISLOCK_FENCING_TOKEN=..., one on
            each line. Pass the handle to the later step in its environment:
              lock=$(redislock acquire --key staging --ttl 2h) || exit
              export $(echo "$lock")
              ./migrate.sh
              redislock release --key staging

            release, run --resume and acquire --resume take the lock over. A handle works
            only once, so acquire --resume prints a new one. Keep it out of logs.

            Nobody renews the lock, so it expires after --ttl. If one command does all the
            work, prefer redislock run, which renews the lock. Only a plain exclusive lock
            can be left held.

            A crash of Redis must not lose such a lock, so a --ttl above 60s needs a server
            with appendonly yes and appendfsync always.

            EXIT STATUS
              0   The lock is held.
              64  The arguments or the handle are invalid, or the name is in use with a
                  queued mode, such as run --shared.
              69  Redis is unreachable, or grants no locks for now, as in a pause.
              70  redislock had an internal error, or could not write its output.
              74  With --resume: the lock was lost, or the handle was used before.
              75  Someone else held the lock for the whole --wait.
              78  Redis rejected the credentials, the Redis user lacks a permission, or
                  the server's settings are unsafe for this lock.
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var lock: KeyOption

    @Option(
        help: ArgumentHelp(
            "How long the lock stays held, from 100ms to 24h. This option is required.",
            discussion: """
                Choose more than your work can take. Under the failover guard, Redlock or --restart-guard, the limit \
                is --maximum-ttl.
                """,
            valueName: "duration"),
        transform: duration)
    var ttl: Duration?

    @Flag(
        name: .customLong("unsafe-allow-long-ttl"),
        help: """
            Allow a --ttl above 60s on a server that is not durable. If it crashes, someone else may get the lock a \
            minute later.
            """)
    var unsafeAllowLongTTL: Bool = false

    @OptionGroup var wait: WaitOptions

    @Flag(
        help: """
            Take the lock over with the handle in REDISLOCK_HANDLE, for another --ttl. This waits only for servers \
            that fail.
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
        guard let ttl, (.milliseconds(100) ... .seconds(86_400)).contains(ttl) else {
            throw ValidationError(
                "--ttl is required, and must be between 100ms and 24h. Nobody renews the lock, so choose more than your "
                    + "work can take, as in --ttl 2h")
        }
        let handle = resume ? try DetachedLock.handleFromEnvironment() : nil
        var set = try nodes.nodeSet(fleet)
        if !set.hasStrictGuard, fleet.maximumTTL == nil { set.maximumTTL = max(set.maximumTTL, ttl) }
        guard ttl <= set.maximumTTL else {
            let advice: String =
                set.hasStrictGuard
                ? "All clients of these servers must agree on that limit, and it lengthens every pause, so use redislock "
                    + "run around the job, or a separate server"
                : "Raise or omit --maximum-ttl"
            throw ValidationError("--ttl exceeds --maximum-ttl, which is \(set.maximumTTL.forPeople). \(advice)")
        }
        let detached = DetachedLock(
            lock.key, on: set, allowsLongTTL: unsafeAllowLongTTL, logger: log.logger(for: set))
        return Job.cancelledBySignal { [wait = wait.limit, holder] in
            await detached.acquire(resuming: handle, ttl: ttl, wait: wait, holderName: holder)
        }
    }
}
