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
        abstract: "Reservations over HTTP that cannot oversell, and a page to see them with.",
        discussion: """
            Without --node a private redis-server is started, and without --store a SQLite
            file is used: `reservation-service serve` works alone.
            """,
        subcommands: [
            ServeCommand.self, ImportCommand.self, ExportCommand.self, EraseCommand.self, MigrateCommand.self,
            AuditCommand.self,
            BackupCommand.self, RestoreCommand.self, RushCommand.self, DemoCommand.self, PausedHolderCommand.self,
        ])

    static func main() async {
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
            "Where reservations live; default sqlite:reservations.sqlite. RESERVATION_STORE keeps a password out of sight.",
            valueName: "sqlite:PATH | postgres://..."))
    var store: String?

    @Option(help: ArgumentHelp("The schema of PostgreSQL with the tables; default reservations.", valueName: "name"))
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
            "A Redis server for the locks, or redis+sentinel:// or redis+cluster://; several servers make a Redlock. "
                + "Default: REDISLOCK_NODES, else a private server.",
            valueName: "redis://..."))
    var nodes: [String] = []

    @Flag(name: .customLong("unsafe-plaintext-password"), help: "Allow a password over an unencrypted connection.")
    var allowsPlaintextPassword = false

    @OptionGroup var fleet: FleetOptions
    @OptionGroup var client: ClientOptions

    @Option(
        help: ArgumentHelp(
            "How far ahead of the clocks a fence in the store may be, for tokens to be raised past it; default 7d.",
            valueName: "duration"),
        transform: duration)
    var maximumTokenLead: Duration?

    func nodeSet() throws(Failure) -> NodeSet {
        var set = NodeSet(NodeList.given(options: nodes, environment: Console.environment(NodeList.variable)))
        set.allowsPlaintextPassword = allowsPlaintextPassword
        set.maximumTokenLead = maximumTokenLead
        try fleet.apply(to: &set)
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

    @Option(help: "The strategy of items that have none of their own in the catalogue.")
    var strategy = StrategyName.locked

    @Option(
        name: .customLong("item-strategy"),
        help: ArgumentHelp("The strategy of one item; may be repeated.", valueName: "item=strategy"))
    var itemStrategies: [ItemStrategy] = []

    @Option(help: ArgumentHelp("The Redis server of waiting lines; default: the first node.", valueName: "redis://..."))
    var queueNode: String?

    @Option(
        help: """
            Put before the names of locks and waiting lines in Redis. The same for all processes of one store, and \
            another for each store on the same Redis.
            """)
    var prefix = ServiceSettings.defaultPrefix

    @Option(help: "How many waiting lines a new store gets: 1 to 1024. A store that has lines keeps their number.")
    var linePartitions = 4

    @Flag(
        name: .customLong("no-line-owner"),
        help: "Let buyers wait in lines, and leave the decisions to other processes.")
    var leavesLinesToOthers = false

    @Option(help: "The address to listen at.")
    var host = "127.0.0.1"

    @Option(help: "The port; 0 for a free one.")
    var port = 8080

    @Option(
        help: ArgumentHelp(
            "Turns on administration and the operator's page. Better: RESERVATION_ADMIN_TOKEN.", valueName: "token"))
    var adminToken: String?

    @OptionGroup var sale: SaleOptions

    @Flag(
        help: """
            The service stands behind a proxy with TLS. Its cookie is then sent only over TLS, no other host can set \
            it, and new callers are told apart by X-Forwarded-For.
            """)
    var behindTls = false

    @Option(
        help: ArgumentHelp(
            """
            How many proxies stand before the service and append to X-Forwarded-For: the client is that many from its \
            right. Default: 1 with --behind-tls, else 0.
            """, valueName: "n"))
    var trustedProxies: Int?

    @Option(
        help: ArgumentHelp(
            """
            How many requests may be under way; more get 503 with Retry-After at once. Requests about a reservation \
            that exists, and the operator's, have as many places again.
            """, valueName: "n"))
    var maximumRequests = ServiceSettings.Limits().requests

    @Option(
        help: ArgumentHelp(
            """
            While 64 or more requests for a hold have been waiting for longer than this, new requests for the same \
            items get 503 with Retry-After; default 1s.
            """, valueName: "duration"), transform: duration)
    var maximumWait: Duration?

    @Option(
        help: """
            Requests per second that one caller may send. This does not stop abuse: anybody can pose as many callers. \
            So also limit addresses in the proxy.
            """)
    var rate = 20.0

    @Option(
        help: "trace, debug, info, notice, warning, error or critical; default notice, for the demonstration warning.")
    var logLevel: Logger.Level?

    func validate() throws {
        guard (0...65_535).contains(port) else { throw ValidationError("--port is from 0 to 65535") }
        guard prefix.wholeMatch(of: /[A-Za-z0-9_.:-]{1,64}/) != nil else {
            throw ValidationError("--prefix has 1 to 64 letters, digits and the signs _ . : -, such as shop2:")
        }
        guard (1...1_024).contains(linePartitions) else { throw ValidationError("--line-partitions is from 1 to 1024") }
        guard trustedProxies ?? 0 >= 0 else { throw ValidationError("--trusted-proxies must be at least 0") }
        guard maximumRequests >= 1 else { throw ValidationError("--maximum-requests must be at least 1") }
        guard maximumWait ?? .seconds(1) >= .milliseconds(1) else {
            throw ValidationError("--maximum-wait must be at least 1ms")
        }
        // The time until the next request may come must be one that can be told.
        guard rate >= 0.001 else { throw ValidationError("--rate must be at least 0.001") }
    }

    func settings() throws(Failure) -> ServiceSettings {
        var settings = try ServiceSettings(store: store.value, nodes: nodes.nodeSet())
        settings.schema = store.schema
        settings.strategy = strategy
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
