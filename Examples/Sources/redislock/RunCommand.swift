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
            Waits for the lock, runs the command, keeps the lock alive while it runs and
            releases it when it ends. Standard input, output and error, other open files
            and the terminal are the command's as they were redislock's.

            A job that many machines start at 03:00 UTC, and one runs. The others wait
            a little: where all ask several servers at the same time, it may be that
            nobody gets a majority before they ask again.
              redislock run --node redis://redis --key nightly --wait 5s \\
                --once-per 24h --offset 15h --conflict-exit-code 0 -- ./nightly

            At most four at a time:
              redislock run --node redis://redis --key encode --limit 4 -- ./encode

            Deployments one after the other, each waiting up to ten minutes:
              redislock run --node redis://redis --key deploy --wait 10m -- ./deploy

            The same on three independent servers, of which one may fail:
              export REDISLOCK_NODES=redis://a,redis://b,redis://c
              redislock init        (once, while they are new)
              redislock run --key deploy -- ./deploy

            DURATIONS are written 5 (seconds), 0.5s, 500ms, 2m, 1m30s, 1h, 1d, 1w.

            THE COMMAND'S ENVIRONMENT
              REDISLOCK_KEY            The lock's name.
              REDISLOCK_FENCING_TOKEN  An integer, greater than that of every holder
                                       before. Pass it to what the command writes to,
                                       and let that refuse smaller ones than it saw.
              REDISLOCK_DEADLINE       When the lock would end if it were never
                                       renewed, in Unix milliseconds, as of the
                                       start. It is renewed every third of the ttl.

            EXIT STATUS
              The command's own. When signal n ended it, or came before it began, the same
              one ends redislock, and a shell says 128+n: so Ctrl-C ends a script, too.
              64   bad arguments, a bad URL among them
              69   Redis cannot be reached, or too few nodes answer or vote
              70   an error in redislock
              74   the lock was lost while the command ran; the command was ended
              75   somebody else held the lock during the whole --wait, its queue is
                   full, or the job has already run; unless --conflict-exit-code says
                   otherwise
              78   Redis refuses the credentials, lacks a permission, or has settings
                   that no lock survives
              126  the command cannot be executed
              127  the command was not found
              One line on stderr says why, unless the status is the command's own.

            SIGNALS
              INT, TERM, HUP, QUIT, USR1 and USR2 are passed on to the command, and
              redislock waits for its end. Ctrl-C reaches the command once. So does
              what timeout sends, which is passed on all the same, and comes twice then:
              use timeout --foreground. systemd also signals every process of a unit:
              set KillMode=mixed in the unit, so that it signals only redislock.

            WHAT THE COMMAND STARTS
              When the lock is lost, the command gets TERM. What it has started gets it
              when the command has ended, or after half of --grace: many commands pass
              it on, and a second signal may abort a cleanup. After --grace, all that is
              left gets KILL. If the lease has run out, that happens before anybody else
              can get the lock: earlier, where --ttl and --grace exceed --maximum-ttl.
              When the command ends after an INT, TERM, HUP or QUIT, or is killed, what
              it has left running is ended likewise; only then the lock is released.
              Processes that got Ctrl-C have half of --grace to end before they get TERM,
              and so has what they start to clean up.
              When it ends by itself, the lock is released, and what it has left running
              (a daemon, say) goes on without it.
              Without /proc, as on macOS, only the command itself is ended: use exec in
              shell wrappers there.

            WHEN REDISLOCK ITSELF IS KILLED (kill -9, out of memory)
              The lock ends after at most --ttl and --grace. On Linux the command, but not
              what it has started, gets TERM at once, unless it runs as another user
              (sudo). What goes on does so without the lock (unlike under flock), and only
              the fencing token protects from it. A redislock that is stopped (Ctrl-Z)
              loses the lock after --ttl, and kills the command when it goes on. A command
              with a process group of its own, such as timeout, is not stopped with it.

            ANOTHER USER'S COMMAND
              redislock cannot end what sudo runs as root. Write
              "sudo redislock run -- ...", not "redislock run -- sudo ...".
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var lock: KeyOption

    @Option(
        help: ArgumentHelp(
            "How long the lease lasts without a renewal, at least 100ms. It is no limit on the command.",
            discussion: """
                A shorter one lets others go on sooner after a crash; a longer one survives longer outages of Redis. The \
                default is 10s, and under the failover guard 30s, as far as --maximum-ttl and --maximum-hold allow.
                """,
            valueName: "duration"
        ),
        transform: duration
    )
    var ttl: Duration?

    /// The shortest default.
    private static let usualTTL: Duration = .seconds(10)

    /// After a planned failover with one replica, no renewal is confirmed for over 10 s. A lease survives two thirds of its ttl.
    private func defaultTTL(on nodes: NodeSet) -> Duration {
        guard nodes.hasFailoverGuard else { return Self.usualTTL }
        let room = fleet.maximumTTL - min(grace, fleet.maximumTTL / 2)
        return max(Self.usualTTL, min(.seconds(30), room, maximumHold ?? fleet.maximumTTL))
    }

    @Option(
        name: [.customShort("w", allowingJoined: true), .customLong("wait"), .customLong("timeout")],
        help: ArgumentHelp(
            "How long to wait for the lock, or for Redis to answer. By default it waits 30s, and also waits out a pause of the "
                + "servers. 0s tries once, and gives a Redis that cannot be reached two seconds.", valueName: "duration"
        ),
        transform: duration
    )
    var patience: Duration?

    @Flag(name: [.customShort("n"), .customLong("nonblock")], help: "Do not wait: the same as --wait 0.")
    var triesOnce = false

    @OptionGroup(title: "Modes") var mode: ModeOptions

    private var wait: Duration { triesOnce ? .zero : patience ?? mode.defaultWait }

    @Option(
        help: ArgumentHelp(
            "How long the command has to end before it gets KILL; default 5s.",
            discussion: "The lock outlives its --ttl by this much, so that nobody else starts meanwhile.",
            valueName: "duration"),
        transform: duration
    )
    var grace = Duration.seconds(5)

    @Option(
        help: ArgumentHelp(
            "The name that status, list and other waiters show for this holder, up to 256 bytes; default: host/process id.",
            discussion: "An empty name shows none.", valueName: "name"))
    var holder: String?

    @Option(
        help: ArgumentHelp(
            "The longest the lock is held, whatever the command does; then it counts as lost. At least --ttl; default: no "
                + "limit.",
            valueName: "duration"
        ),
        transform: duration
    )
    var maximumHold: Duration?

    @Option(
        help: ArgumentHelp(
            "The shortest the lock is held, also when the command ends sooner; then redislock ends with it. Default 0s.",
            discussion: "INT, TERM, HUP or QUIT ends it at once.", valueName: "duration"
        ),
        transform: duration
    )
    var minimumHold = Duration.zero

    @Option(
        name: [.customShort("E", allowingJoined: true), .long],
        help: ArgumentHelp(
            "The exit status in place of 75, as when somebody else holds the lock, from 0 to 255; nothing is printed then.",
            valueName: "status"))
    var conflictExitCode: UInt8?

    @Option(
        name: [.customShort("c"), .customLong("command")],
        help: ArgumentHelp("A line for $SHELL, or /bin/sh, in place of a command after --.", valueName: "line"))
    var shellLine: String?

    @OptionGroup var fleet: FleetOptions
    @OptionGroup var log: VerboseFlag

    @Argument(
        parsing: .postTerminator, help: ArgumentHelp("The command and its arguments, after --.", valueName: "command"))
    var command: [String] = []

    func validate() throws {
        let ttl = ttl ?? Self.usualTTL
        guard ttl >= .milliseconds(100), ttl <= fleet.maximumTTL else {
            throw ValidationError(
                "--ttl must be between 100ms and --maximum-ttl, which is \(fleet.maximumTTL.forPeople)")
        }
        guard wait <= .seconds(365 * 86_400) else {
            throw ValidationError("--wait must be at most a year, 8760h")
        }
        guard !triesOnce || patience == nil else { throw ValidationError("-n and --wait exclude each other") }
        guard mode.metadata == nil || maximumHold == nil else {
            throw ValidationError("--metadata and --maximum-hold exclude each other: a leader's term has no limit")
        }
        // Success is recorded at the release, so a crash while the lock is kept would repeat a finished job.
        guard !mode.untilDone || minimumHold == .zero else {
            throw ValidationError("--until-done and --minimum-hold exclude each other")
        }
        guard shellLine == nil || command.isEmpty else {
            throw ValidationError("there can be one command only: after -c, or after --")
        }
        // The parser has replaced the bytes that are no UTF-8.
        guard shellLine?.unicodeScalars.contains("\u{FFFD}") != true else {
            throw ValidationError("the line after -c is no UTF-8 text: write -- sh -c and the line")
        }
        guard shellLine != nil || !command.isEmpty else {
            throw ValidationError("no command given: write -- and the command after the options")
        }
        if let maximumHold, !(ttl...Duration.seconds(366 * 86_400)).contains(maximumHold) {
            throw ValidationError(
                "--maximum-hold must be at least --ttl, which is \(ttl.forPeople), and at most a year")
        }
        guard minimumHold <= maximumHold ?? .seconds(365 * 86_400) else {
            throw ValidationError("--minimum-hold must not be longer than --maximum-hold, nor than a year, 8760h")
        }
    }

    func prepare() throws -> Job {
        // The parser's strings are UTF-8; the command gets the bytes that were typed.
        let typed = CommandLineBytes(afterTerminatorOf: CommandLine.unsafeArgv, count: CommandLine.argc)
        let shell = Console.environment("SHELL").flatMap { $0.isEmpty ? nil : $0 } ?? "/bin/sh"
        guard let line = shellLine.map({ CommandLineBytes(shell, "-c", $0) }) ?? typed else {
            throw ValidationError("no command given: write -- and the command after the options")
        }
        let set = try nodes.nodeSet(fleet)
        var request = RunSession.Request(
            nodes: set, key: lock.key, mode: try mode.resolve(on: set, wait: wait), ttl: ttl ?? defaultTTL(on: set),
            wait: wait,
            grace: grace, maximumHold: maximumHold,
            minimumHold: minimumHold, conflictStatus: conflictExitCode.map { ExitStatus(code: Int32($0)) },
            command: line)
        request.holderName = holder ?? ThisProcess.holderName
        request.waitsOutPauses = patience == nil
        let session = RunSession(request, logger: log.logger(for: set))
        return Job(
            run: { await session.run() },
            receive: { session.receive(signal: $0, fromTerminal: $1) },
            hasOwnThread: true
        )
    }
}
