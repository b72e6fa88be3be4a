import ArgumentParser
import RedislockKit

struct ForgetCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "forget",
        abstract: "Forgets the last run of a periodic job, so that you can repeat it.",
        usage: "redislock forget [options] --key <key> [--yes]",
        discussion: """
            Use this command after a job that runs with --once-per or --occurrence has
            failed:
              redislock forget --key nightly-report --yes

            It prints the --occurrence option with which you repeat that run. Do not repeat
            it with --once-per: if the next period has begun, the repetition counts as the
            next run, which is then skipped.

            Without --yes, it only shows the last run, and exits with status 64.

            It waits up to 30 s for the job's lock, and under the failover guard a little
            longer than --maximum-ttl. It then sets the job's record on every node back to
            just before the last occurrence. Earlier occurrences still count as done.

            EXIT STATUS
              0   The run was forgotten, or there was no run to forget.
              64  The arguments are invalid, or --yes is missing.
              69  A node is unreachable. Try again when all nodes respond.
              70  redislock had an internal error, or could not write its output.
              75  The job is running.
              78  Redis rejected the credentials, or the Redis user lacks a permission.
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var fleet: FleetOptions
    @OptionGroup var lock: KeyOption

    @Flag(help: "Forget the last run. Without this flag, nothing is changed.")
    var yes: Bool = false

    @OptionGroup var log: VerboseFlag

    func prepare() throws -> Job {
        let set = try nodes.nodeSet(fleet)
        let shot = OneShot(nodes: set, logger: log.logger(for: set))
        return Job(run: { [key = lock.key, yes] in await shot.forgetLastRun(of: key, confirmed: yes) })
    }
}
