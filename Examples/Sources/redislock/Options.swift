import ArgumentParser
import Logging
import RedislockKit

/// The options that name the nodes, which are the same for every subcommand.
struct NodeOptions: ParsableArguments {
    @Option(
        name: .customLong("node"),
        help: ArgumentHelp(
            """
            The Redis server that stores the lock. Write redis://[[user]:password@]host[:port][/db], rediss:// \
            for TLS, or unix:///path.
            """,
            discussion: """
                For Sentinel, write redis+sentinel://host,host/service. For a Cluster, write \
                redis+cluster://host,host. For Redlock, repeat this option to name 2 to 9 independent masters, \
                the same ones on every client. A majority of them must then grant the lock (vote for it), so 3 \
                nodes tolerate one failure and 5 tolerate two. The default is the comma-separated list in \
                REDISLOCK_NODES, which also keeps passwords out of the process list.
                """,
            valueName: "url"
        )
    )
    var nodes: [String] = []

    @Flag(
        name: .customLong("unsafe-plaintext-password"),
        help: "Allow a password to be sent unencrypted to another machine."
    )
    var allowPlaintextPassword = false

    @OptionGroup var client: ClientOptions

    func nodeSet(_ fleet: FleetOptions) throws(Failure) -> NodeSet {
        var set = NodeSet(try NodeList.resolve(options: nodes, environment: Console.environment(NodeList.variable)))
        set.allowsPlaintextPassword = allowPlaintextPassword
        client.apply(to: &set)
        try fleet.apply(to: &set)
        return set
    }
}

struct KeyOption: ParsableArguments {
    /// This is an array only to detect a repeated `--key`. The parser would keep the last, and leave the others
    /// unlocked.
    @Option(
        name: .customLong("key"),
        help: "The lock's name. It must have 1 to 512 bytes of UTF-8, and at most one {hash tag}.")
    var keys: [String]

    var key: String { keys.first ?? "" }

    func validate() throws {
        guard keys.count == 1 else {
            throw ValidationError(
                "--key was given \(keys.count) times, but redislock takes only one lock; pass --key once")
        }
    }
}

struct VerboseFlag: ParsableArguments {
    @Flag(
        name: [.customShort("v"), .customLong("verbose")],
        help: "Log to stderr all that happens to the lock and the command, and not only warnings and errors.")
    var verbose = false

    var logger: Logger {
        guard verbose else { return Logger(label: "redislock", factory: { _ in BriefLog() }) }
        var logger = Logger(label: "redislock", factory: BackgroundLog.init(label:))
        logger.logLevel = .debug
        return logger
    }

    /// Returns the logger, after logging any advice on the nodes. Without `-v`, a healthy run prints nothing.
    func logger(for nodes: NodeSet) -> Logger {
        let logger = self.logger
        if verbose, let advice = nodes.advice { logger.warning("\(advice)") }
        return logger
    }
}
