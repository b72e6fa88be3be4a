import ArgumentParser
import Foundation
import Logging
import Metrics
import RedislockKit
import ReservationServiceKit
import Reservations

@main
struct ReservationServiceTool: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reservation-service",
        abstract: "Serves reservations that cannot oversell, through an HTTP API and web pages.",
        discussion: """
            To try it, run `reservation-service serve`, which needs no setup. It starts a private redis-server \
            unless you pass --node, and uses a SQLite file unless you pass --store.

            To sell your own stock, import it first:
              reservation-service import stock.csv
              reservation-service serve
            """,
        subcommands: [
            ServeCommand.self, ImportCommand.self, ExportCommand.self, EraseCommand.self, MigrateCommand.self,
            AuditCommand.self,
            BackupCommand.self, RestoreCommand.self, RushCommand.self, DemoCommand.self, PausedHolderCommand.self,
        ])

    static func main() async {
        ThisProcess.stopOnSignals()
        signal(SIGPIPE, SIG_IGN)
        // Whoever started us may ignore it, and that is inherited: nobody would learn how a private Redis has ended.
        signal(SIGCHLD, SIG_DFL)
        WebClient.asksNoProxy()
        OpenFiles.raiseLimit()
        do {
            var command = try parseAsRoot()
            if var command = command as? any AsyncParsableCommand {
                try await command.run()
            } else {
                try command.run()
            }
            BackgroundLog.finish(orEndWith: .success)
        } catch {
            // The parser's own errors bring their usage along.
            guard let failure = Failure(ending: error) else { complain(of: error) }
            BackgroundLog.finish(orEndWith: failure.status)
            FileHandle.standardError.write(Data("reservation-service: \(failure.sentence)\n".utf8))
            Foundation.exit(failure.status.code)
        }
    }

    private static func complain(of error: any Error) -> Never {
        let status = exitCode(for: error)
        // Whoever asks for help has made no mistake.
        guard status != .success else { exit(withError: error) }
        FileHandle.standardError.write(Data((Console.hidingPasswords(in: fullMessage(for: error)) + "\n").utf8))
        Foundation.exit(status.rawValue)
    }
}

struct StoreOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            The database that stores the reservations. If its URL has a password, set RESERVATION_STORE instead, so \
            that the password stays out of the process list. The default is RESERVATION_STORE, or else \
            sqlite:reservations.sqlite.
            """,
            valueName: "sqlite:PATH | postgres://..."))
    var store: String?

    @Option(
        help: ArgumentHelp(
            "The PostgreSQL schema that contains the tables. The default is `reservations`.", valueName: "name"))
    var schema: String?

    var isGiven: Bool { store != nil || Console.environment("RESERVATION_STORE") != nil }

    var value: String { store ?? Console.environment("RESERVATION_STORE") ?? "sqlite:reservations.sqlite" }

    func open(createsFile: Bool = true) async throws(Failure) -> any ShopStore {
        try await StoreChoice.open(value, schema: schema, createsFile: createsFile)
    }
}

struct NodeOption: ParsableArguments {
    @Option(
        name: .customLong("node"),
        help: ArgumentHelp(
            """
            The Redis server for the locks, or a redis+sentinel:// or redis+cluster:// URL. Repeat the option to use \
            Redlock on several servers. The default is REDISLOCK_NODES, or else a private server that the service \
            starts.
            """,
            valueName: "redis://..."))
    var nodes: [String] = []

    @Flag(
        name: .customLong("unsafe-plaintext-password"),
        help: "Allow sending a Redis password over an unencrypted connection.")
    var allowsPlaintextPassword = false

    @OptionGroup var fleet: FleetOptions
    @OptionGroup var client: ClientOptions

    @Option(
        help: ArgumentHelp(
            """
            If the store has seen a higher fencing token than Redis, the service raises the tokens past it, but only \
            if that token is at most this far ahead of the Redis servers' clocks. The default is 7d.
            """,
            valueName: "duration"),
        transform: duration)
    var maximumTokenLead: Duration?

    @Flag(
        name: .customLong("no-lock-batches"),
        help: "Send each request for a lock to Redis on its own. You must pass this behind a proxy that shards.")
    var sendsNoBatches: Bool = false

    func nodeSet(hasQueueNode: Bool = false) throws(Failure) -> NodeSet {
        var set = NodeSet(NodeList.given(options: nodes, environment: Console.environment(NodeList.variable)))
        set.allowsPlaintextPassword = allowsPlaintextPassword
        set.maximumTokenLead = maximumTokenLead
        set.batchesRequests = !sendsNoBatches
        try fleet.apply(to: &set, isPrivate: set.urls.isEmpty && !hasQueueNode)
        client.apply(to: &set)
        return set
    }
}

extension StrategyName: ExpressibleByArgument {}

/// `poster=queued`
struct ItemStrategy: ExpressibleByArgument {
    let item: String
    let strategy: StrategyName

    init?(argument: String) {
        guard let sign = argument.lastIndex(of: "="),
            let strategy = StrategyName(rawValue: String(argument[sign...].dropFirst()))
        else { return nil }
        (item, self.strategy) = (String(argument[..<sign]), strategy)
    }
}

struct ServeOptions: ParsableArguments {
    @OptionGroup var store: StoreOption
    @OptionGroup var nodes: NodeOption

    @Option(help: "The strategy for items that do not have their own in the catalogue.")
    var strategy = StrategyName.locked

    @Option(
        name: .customLong("item-strategy"),
        help: ArgumentHelp(
            "Set the strategy of one item, as in poster=queued. You can repeat this option.", valueName: "item=strategy"
        ))
    var itemStrategies: [ItemStrategy] = []

    @Flag(help: "While Redis is unavailable, sell the items of the strategy locked as atomic. This cannot oversell.")
    var lockFallback: Bool = false

    @Option(help: ArgumentHelp("The maximum number of connections to PostgreSQL. The default is 10.", valueName: "n"))
    var poolSize: Int?

    @Option(
        help: ArgumentHelp(
            "The Redis server for the waiting lines. The default is the first --node.", valueName: "redis://..."))
    var queueNode: String?

    @Option(
        help: """
            The prefix for the names of locks and waiting lines in Redis. Use the same prefix for all processes of \
            one store, and a different one for each store that shares the Redis server and the --key-prefix.
            """)
    var prefix = ServiceSettings.defaultPrefix

    @Option(
        help: """
            The number of the waiting line's partitions for a new store, from 1 to 1024. A store that already \
            has partitions keeps its number.
            """)
    var linePartitions = 4

    @Flag(
        name: .customLong("no-line-owner"),
        help: "Add requests to the waiting lines, but leave it to other processes of the service to decide them.")
    var leavesLinesToOthers = false

    @Option(help: "The address to listen on.")
    var host = "127.0.0.1"

    @Option(help: "The port to listen on. Pass 0 to use any free port.")
    var port = 8080

    @Option(
        help: ArgumentHelp(
            """
            The operator's token, which enables the /v1/admin routes and the operator's page. Prefer \
            RESERVATION_ADMIN_TOKEN, which keeps the token out of the process list.
            """, valueName: "token"))
    var adminToken: String?

    @OptionGroup var sale: SaleOptions

    @Flag(
        help: """
            Pass this if the service is behind a proxy that terminates TLS. The session cookie is then sent only \
            over TLS, and no other host can set it. Clients that have no session yet are identified by \
            X-Forwarded-For.
            """)
    var behindTls = false

    @Option(
        help: ArgumentHelp(
            """
            The number of proxies in front of the service that append to X-Forwarded-For. The service takes the n-th \
            address from the right as the client's. The default is 1 with --behind-tls, and 0 without it.
            """, valueName: "n"))
    var trustedProxies: Int?

    @Option(
        help: ArgumentHelp(
            """
            The maximum number of concurrent requests. Further requests immediately get 503 with Retry-After. \
            Requests about existing reservations and those of the operator share a separate limit of the same size, \
            and /v1/backend has a third one.
            """, valueName: "n"))
    var maximumRequests = ServiceSettings.Limits().requests

    @Option(
        help: ArgumentHelp(
            """
            While 64 or more requests for a hold have been waiting for longer than this, new requests for the same \
            items get 503 with Retry-After. The default is 1s.
            """, valueName: "duration"), transform: duration)
    var maximumWait: Duration?

    @Option(
        help: """
            The number of requests per second that one caller may send. This does not stop abuse, because anybody \
            can pose as many callers. Also limit requests by address in your proxy.
            """)
    var rate = 20.0

    @Option(
        help: "The lowest level that is logged. The default is notice for `serve`, and warning for `demo`.")
    var logLevel: Logger.Level?

    func validate() throws {
        guard (0...65_535).contains(port) else { throw ValidationError("--port must be from 0 to 65535") }
        guard prefix.wholeMatch(of: /[A-Za-z0-9_.:-]{1,64}/) != nil else {
            throw ValidationError(
                "--prefix must consist of 1 to 64 letters, digits and the characters _ . : -, as in shop2:")
        }
        guard (1...1_024).contains(linePartitions) else {
            throw ValidationError("--line-partitions must be from 1 to 1024")
        }
        guard (1...10_000).contains(poolSize ?? 1) else { throw ValidationError("--pool-size must be from 1 to 10000") }
        guard trustedProxies ?? 0 >= 0 else { throw ValidationError("--trusted-proxies must be at least 0") }
        guard maximumRequests >= 1 else { throw ValidationError("--maximum-requests must be at least 1") }
        guard maximumWait ?? .seconds(1) >= .milliseconds(1) else {
            throw ValidationError("--maximum-wait must be at least 1ms")
        }
        // The time until the next request may come must be one that can be told.
        guard rate >= 0.001 else { throw ValidationError("--rate must be at least 0.001") }
    }

    func settings() throws(Failure) -> ServiceSettings {
        var settings = try ServiceSettings(store: store.value, nodes: nodes.nodeSet(hasQueueNode: queueNode != nil))
        settings.schema = store.schema
        settings.poolSize = poolSize
        settings.strategy = strategy
        settings.fallsBack = lockFallback
        for choice in itemStrategies { settings.itemStrategies[choice.item] = choice.strategy }
        settings.queueNode = queueNode
        settings.decidesInLines = !leavesLinesToOthers
        settings.prefix = prefix
        settings.linePartitions = linePartitions
        settings.host = host
        settings.port = port
        settings.adminToken = adminToken ?? Console.environment("RESERVATION_ADMIN_TOKEN")
        try sale.apply(to: &settings)
        settings.isBehindTLS = behindTls
        settings.trustedProxies = trustedProxies
        settings.limits.requests = maximumRequests
        if let maximumWait { settings.limits.maximumWait = maximumWait }
        settings.limits.requestsPerSecond = rate
        settings.limits.burst = max(60, rate * 3)
        return settings
    }

    /// Also makes this process's metrics: once.
    func server(logLevel defaultLevel: Logger.Level = .notice) throws(Failure) -> Server {
        let registry = PrometheusRegistry()
        MetricsSystem.bootstrap(registry)
        let level = logLevel ?? defaultLevel
        LoggingSystem.bootstrap { label in
            var handler = BackgroundLog(label: label)
            handler.logLevel = level
            return handler
        }
        return try Server(settings: settings(), registry: registry, logger: Logger(label: "reservation-service"))
    }
}

extension Logger.Level: @retroactive ExpressibleByArgument {}
