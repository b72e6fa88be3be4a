import ArgumentParser
import RedislockKit

struct RunCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "run",
        abstract: "Runs a command while holding a lock.",
        usage: """
            redislock run [options] --key <key> -- <command> [<argument> ...]
            redislock run [options] --key <key> -c <line>
            """,
        discussion: """
            redislock waits for the lock, runs your command, renews the lock while the
            command runs, and releases the lock when the command exits. The command
            inherits standard input, output and error, other open files and the terminal.

            EXAMPLES
              Name the server, and run deployments one at a time:
                export REDISLOCK_NODES=redis://redis.internal
                redislock run --key deploy -- ./deploy.sh

              Run at most four commands at a time:
                redislock run --key encode --limit 4 -- ./encode.sh

              Start a job on many machines at 03:00 UTC, and let only one of them run it:
                redislock run --key nightly-report --once-per 24h --offset 15h \\
                  --conflict-exit-code 0 -- ./report.sh
              Do not add -n or a short --wait here. After a failover, the servers may grant
              no lock for a minute, and only the default wait outlasts that pause.

              To keep the lock on three independent servers, so that one of them may fail,
              list them all in REDISLOCK_NODES, and see "redislock init --help".

            DURATIONS
              Write a duration as 5 (seconds), 0.5s, 500ms, 2m, 1m30s, 1h, 1d or 1w.

            THE COMMAND'S ENVIRONMENT
              REDISLOCK_KEY            The lock's name, without the key prefix.
              REDISLOCK_FENCING_TOKEN  An integer that is greater than the token of every
                                       earlier holder. Send it with each write, and have
                                       your storage reject a token that is smaller than
                                       one it has already seen.
              REDISLOCK_DEADLINE       When the lock would expire without a renewal, in
                                       Unix milliseconds. The value is set once, when the
                                       command starts. The lock is renewed every third of
                                       the ttl.
              REDISLOCK_ENCLOSING      For a redislock inside the command, which warns if
                                       it waits for its own parent.

            EXIT STATUS
              redislock exits with the command's status, or with one of the following. For
              these, the last line on stderr gives the reason.
              64   The arguments are invalid, for example a URL.
              69   Redis is unreachable, or grants no locks for now, as in a pause.
              70   redislock had an internal error.
              74   The lock was lost while the command ran, and the command was terminated.
                   With --resume, the lock may also have been lost before the start.
              75   Someone else held the lock for the whole --wait, the lock's queue is
                   full, or the job has already run. --conflict-exit-code replaces 75.
              76   The job has had its one run, which has failed or has recorded no end.
              78   Redis rejected the credentials, the Redis user lacks a permission, or
                   the server's settings are unsafe for locks.
              126  The command cannot be executed.
              127  The command was not found.
              If signal n terminates the command, or arrives before the command starts,
              redislock terminates with the same signal, which a shell reports as 128+n.
              Ctrl-C therefore also stops a script that calls redislock. With --once-per
              or --occurrence, the run counts as failed and the status is 128+n, even if
              the command exits with 0 after INT, TERM, HUP or QUIT.

            SIGNALS
              redislock forwards INT, TERM, HUP, QUIT, USR1 and USR2 to the command, and
              waits for the command to exit. Ctrl-C reaches the command only once.
              On Linux, a HUP that the command ignores, as under nohup, has no effect.

              timeout and systemd signal both redislock and the command, so the command
              gets their signal twice. To avoid that, use timeout --foreground, or set
              KillMode=mixed in the systemd unit.

            HOW THE COMMAND AND ITS CHILD PROCESSES ARE TERMINATED
              If the lock is lost, the command gets TERM. Its child processes get TERM when
              the command has exited, or after half of --grace. They get it later because
              many commands forward the signal, and a second signal may abort a cleanup.
              After --grace, all remaining processes get KILL. If the lease has expired,
              KILL is sent before anyone else can get the lock. It is therefore sent early
              if --ttl and --grace together exceed --maximum-ttl.

              If the command is killed, or exits after INT, TERM, HUP or QUIT, its
              remaining child processes are terminated in the same way before the lock is
              released. Processes that received Ctrl-C, and any that they start in order to
              clean up, have half of --grace to exit before they get TERM. redislock
              reports on stderr how many child processes it has terminated.

              If the command exits by itself, the lock is released. Any process that it
              leaves running, such as a daemon, continues without the lock.

              On systems without /proc, such as macOS, only the command itself is
              terminated, so use exec in shell wrappers there.

            IF REDISLOCK ITSELF IS KILLED (kill -9, out of memory) OR SUSPENDED
              The lock expires after at most --ttl plus --grace. On Linux, the command and
              its child processes are terminated before that, as after a lost lock. A
              second process, named lockwatch, sees to that. If you kill it, too, the
              command only gets TERM. On other systems, all these processes keep running,
              and only the fencing token protects your data from them.

              If redislock is suspended (Ctrl-Z), it loses the lock after --ttl, and kills
              the command when it resumes. A command that has its own process group, such
              as timeout, is not suspended with redislock.

            RUNNING A COMMAND AS ANOTHER USER
              redislock cannot terminate a command that sudo runs as root. Write
              "sudo redislock run -- ...", not "redislock run -- sudo ...". sudo drops
              your REDISLOCK_ variables, and some versions do so even with -E. Give those
              settings as flags, or name each variable, as in
              "sudo --preserve-env=REDISLOCK_NODES,REDISLOCK_KEY_PREFIX redislock run".
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var lock: KeyOption

    @Option(
        help: ArgumentHelp(
            """
            How long the lock lasts without a renewal (its lease). The minimum is 100ms. This does not limit how \
            long the command may run.
            """,
            discussion: """
                A shorter ttl frees the lock sooner after a crash, and a longer ttl survives longer Redis \
                outages. The default is 10s. Under the failover guard it is 30s, or less if --maximum-ttl or \
                --maximum-hold requires that.
                """,
            valueName: "duration"
        ),
        transform: duration
    )
    var ttl: Duration?

    /// The shortest default.
    private static let usualTTL: Duration = .seconds(10)

    /// After a planned failover with one replica, no renewal is confirmed for over 10 s, and a lease survives an outage
    /// of only half its ttl. So the default is longer under the failover guard.
    private func defaultTTL(on nodes: NodeSet) -> Duration {
        guard nodes.hasFailoverGuard else { return Self.usualTTL }
        let room = nodes.maximumTTL - min(grace, nodes.maximumTTL / 2)
        return max(Self.usualTTL, min(.seconds(30), room, maximumHold ?? nodes.maximumTTL))
    }

    @Option(
        name: [.customShort("w", allowingJoined: true), .customLong("wait"), .customLong("timeout")],
        help: ArgumentHelp(
            """
            How long to wait for the lock, or for Redis to respond. By default, redislock waits for 30s, and \
            longer if the servers pause after a failover or a restart. Under the failover guard, the default also \
            outlasts --ttl plus --grace, so that the lock of a killed run expires in time. With 0s, redislock \
            tries once, and waits up to two seconds for an unreachable Redis. To wait without a limit, write forever.
            """, valueName: "duration"
        ),
        transform: waitLimit
    )
    var patience: Duration?

    @Flag(
        name: [.customShort("n"), .customLong("nonblock")],
        help: "Do not wait for the lock. This is the same as --wait 0.")
    var triesOnce = false

    @OptionGroup(title: "Modes") var mode: ModeOptions

    @Option(
        help: ArgumentHelp(
            "How long the command has to exit after TERM, before it gets KILL. The default is 5s.",
            discussion: """
                The lock stays in Redis this much longer than --ttl, so that nobody else starts while the command \
                is exiting.
                """,
            valueName: "duration"),
        transform: duration
    )
    var grace = Duration.seconds(5)

    @Option(
        help: ArgumentHelp(
            """
            The name that status, list and other waiters show for this holder, up to 256 bytes. The default is \
            the host name and the process id, as in web-3/4711.
            """,
            discussion: "Pass an empty name to stay anonymous.", valueName: "name"))
    var holder: String?

    @Option(
        help: ArgumentHelp(
            """
            Hold the lock for at most this long. After that, the lock counts as lost and the command is \
            terminated. The value must be at least --ttl. By default, there is no limit.
            """,
            valueName: "duration"
        ),
        transform: duration
    )
    var maximumHold: Duration?

    @Option(
        help: ArgumentHelp(
            """
            Hold the lock for at least this long, even if the command exits sooner. redislock keeps running until \
            then. The default is 0s.
            """,
            discussion: "After INT, TERM, HUP or QUIT, redislock does not wait for this time to pass.",
            valueName: "duration"
        ),
        transform: duration
    )
    var minimumHold = Duration.zero

    @Option(
        name: [.customShort("E", allowingJoined: true), .long],
        help: ArgumentHelp(
            """
            Exit silently with this status (0 to 255) instead of 75, for example when someone else holds the lock. \
            A periodic job that is skipped although it has not run is still reported on stderr, if --wait is at least 1s.
            """,
            valueName: "status"))
    var conflictExitCode: UInt8?

    @Option(
        name: [.customShort("c"), .customLong("command")],
        help: ArgumentHelp(
            "Run this command line with $SHELL (or /bin/sh), instead of a command after --.", valueName: "line"))
    var shellLine: String?

    @OptionGroup var fleet: FleetOptions
    @OptionGroup var log: VerboseFlag

    @Flag(
        name: .shortAndLong,
        help: ArgumentHelp(
            "Hide warnings, so that cron sends no mail about them.",
            discussion: "Errors still appear, and so does a periodic job that is skipped although it has not run."))
    var quiet: Bool = false

    @Argument(
        parsing: .postTerminator, help: ArgumentHelp("The command and its arguments, after --.", valueName: "command"))
    var command: [String] = []

    func validate() throws {
        guard !quiet || !log.verbose else { throw ValidationError("--quiet and --verbose cannot be combined") }
        guard !triesOnce || patience == nil else { throw ValidationError("-n and --wait cannot be combined") }
        guard mode.metadata == nil || maximumHold == nil else {
            throw ValidationError(
                "--metadata and --maximum-hold cannot be combined, because a leader's term has no time limit")
        }
        // Success is recorded at the release, so a crash while the lock is kept would repeat a finished job.
        guard !mode.untilDone || minimumHold == .zero else {
            throw ValidationError("--until-done and --minimum-hold cannot be combined")
        }
        guard shellLine == nil || command.isEmpty else {
            throw ValidationError("two commands were given; give one command, either after -c or after --")
        }
        guard mode.oncePer == nil && mode.occurrence == nil || shellLine?.allSatisfy(\.isWhitespace) != true else {
            throw ValidationError("the command line after -c is empty, and would count as the job's run")
        }
        // The parser has replaced invalid UTF-8 with U+FFFD.
        guard shellLine?.unicodeScalars.contains("\u{FFFD}") != true else {
            throw ValidationError("the command line after -c is not valid UTF-8; pass it as -- sh -c LINE instead")
        }
        guard shellLine != nil || !command.isEmpty else {
            throw ValidationError("no command given; add -- and the command after the options, as in -- ./deploy.sh")
        }
        let ttl = ttl ?? Self.usualTTL
        if let maximumHold, maximumHold < ttl || maximumHold > .seconds(366 * 86_400) {
            throw ValidationError(
                "--maximum-hold must be at least --ttl, which is \(ttl.forPeople), and at most a year")
        }
        guard minimumHold <= maximumHold ?? .seconds(365 * 86_400) else {
            throw ValidationError("--minimum-hold must be at most --maximum-hold, and at most a year (8760h)")
        }
    }

    func prepare() throws -> Job {
        // The parser converts arguments to UTF-8, but the command must get the original bytes.
        let typed = CommandLineBytes(afterTerminatorOf: CommandLine.unsafeArgv, count: CommandLine.argc)
        let shell = Console.environment("SHELL").flatMap { $0.isEmpty ? nil : $0 } ?? "/bin/sh"
        guard let line = shellLine.map({ CommandLineBytes(shell, "-c", $0) }) ?? typed else {
            throw ValidationError("no command given; add -- and the command after the options, as in -- ./deploy.sh")
        }
        let set = try nodes.nodeSet(fleet)
        let ttl: Duration = ttl ?? min(defaultTTL(on: set), set.maximumTTL)
        guard ttl >= .milliseconds(100), ttl <= set.maximumTTL else {
            throw ValidationError("--ttl must be between 100ms and --maximum-ttl, which is \(set.maximumTTL.forPeople)")
        }
        let wait: Duration = triesOnce ? .zero : patience ?? set.defaultWait(mode.defaultWait, outlasting: ttl + grace)
        var request = RunSession.Request(
            nodes: set, key: lock.key, mode: try mode.resolve(on: set, wait: wait), ttl: ttl, wait: wait,
            grace: grace, maximumHold: maximumHold,
            minimumHold: minimumHold, conflictStatus: conflictExitCode.map { ExitStatus(code: Int32($0)) },
            command: line)
        request.holderName = holder ?? ThisProcess.holderName
        request.share = mode.share
        request.waitsOutPauses = patience == nil
        let session = RunSession(request, logger: log.logger(for: set))
        return Job(
            run: { await session.run() },
            receive: { session.receive(signal: $0, fromTerminal: $1) },
            hasOwnThread: true
        )
    }
}
