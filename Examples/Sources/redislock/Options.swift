import ArgumentParser
import Logging
import RedislockKit

/// Where the lock lives: the same for every subcommand.
struct NodeOptions: ParsableArguments {
    @Option(
        name: .customLong("node"),
        help: ArgumentHelp(
            "A Redis that holds the lock: redis://[[user]:password@]host[:port][/db], rediss:// for TLS, or unix:///path.",
            discussion: """
                Sentinels are redis+sentinel://host,host/service, and a Cluster is redis+cluster://host,host. \
                Given 2 to 9 times, the lock lives on all of them, and a majority decides (Redlock): independent masters, the \
                same ones for everybody. 3 survive one failure, 5 two. Default: the environment's REDISLOCK_NODES, with commas \
                in between, which also keeps a password out of the list of processes.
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
    /// A list only to notice a second one: the parser would take the last, and the others would not be locked.
    @Option(name: .customLong("key"), help: "The lock's name: 1 to 512 bytes of UTF-8 with one {hash tag} at most.")
    var keys: [String]

    var key: String { keys.first ?? "" }

    func validate() throws {
        guard keys.count == 1 else {
            throw ValidationError("--key was given \(keys.count) times, but one redislock has one lock")
        }
    }
}

struct VerboseFlag: ParsableArguments {
    @Flag(
        name: [.customShort("v"), .customLong("verbose")],
        help: "Log to stderr what happens to the lock and the command.")
    var verbose = false

    var logger: Logger {
        guard verbose else { return Logger(label: "redislock", factory: { _ in SwiftLogNoOpLogHandler() }) }
        var logger = Logger(label: "redislock", factory: BackgroundLog.init(label:))
        logger.logLevel = .debug
        return logger
    }

    /// The logger, which has told what is unwise about the nodes.
    func logger(for nodes: NodeSet) -> Logger {
        let logger = self.logger
        if let advice = nodes.advice { logger.warning("\(advice)") }
        return logger
    }
}
