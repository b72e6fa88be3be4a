import ArgumentParser
import RedislockKit

struct ForgetCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "forget",
        abstract: "Forgets the last run of a periodic job, so that you can repeat it.",
        usage: "redislock forget [options] --key <key> [--yes]",
        discussion: """
            Use it after a job with --once-per or --occurrence has failed. It takes the
            job's lock, for which it waits up to 30 s, and sets the record on every node
            back to just before the last occurrence. Earlier occurrences stay done.
            Then start the job again.

            Without --yes it only shows the last run, and exits with status 64.

            EXIT STATUS
              0   the run was forgotten, or there was none to forget
              64  bad arguments, or --yes is missing
              69  a node cannot be reached; run it again when all nodes answer
              70  an error in redislock, or the answer could not be written
              75  the job is running
              78  Redis refuses the credentials or lacks a permission
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var fleet: FleetOptions
    @OptionGroup var lock: KeyOption

    @Flag(help: "Really do it.")
    var yes: Bool = false

    @OptionGroup var log: VerboseFlag

    func prepare() throws -> Job {
        let set = try nodes.nodeSet(fleet)
        let shot = OneShot(nodes: set, logger: log.logger(for: set))
        return Job(run: { [key = lock.key, yes] in await shot.forgetLastRun(of: key, confirmed: yes) })
    }
}
