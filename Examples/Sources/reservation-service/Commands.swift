import ArgumentParser
import Foundation
import Logging
import RedislockKit
import ReservationServiceKit
import Reservations

struct ServeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve", abstract: "Runs the HTTP service until you stop it with Ctrl-C or SIGTERM.",
        discussion: """
            The service sells the stock that you have imported. Buyers hold it, and your backend or the operator \
            confirms. When you stop the service, it first finishes the requests that are in progress.

            Set RESERVATION_BACKEND_TOKEN to let your own server act for its users and read the event feed.

            EXAMPLE
              reservation-service serve --store sqlite:shop.sqlite --hold 10m
            """)

    @OptionGroup var options: ServeOptions

    @Flag(
        inversion: .prefixedNo,
        help: """
            Add demonstration stock to an empty store. That stock cannot be deleted, and visitors buy it without \
            paying. By default, it is added only if neither --store nor RESERVATION_STORE names a store.
            """)
    var demo: Bool?

    @Flag(help: "Only check the PostgreSQL schema, because your own tool migrates it. See migrate --print.")
    var noMigrate: Bool = false

    func run() async throws {
        var server = try options.server()
        server.settings.stocksCatalogue = demo ?? !options.store.isGiven
        server.settings.migrates = !noMigrate
        server.signals = [.sigterm, .sigint]
        try await server.run(onReady: { Console.print("Listening on \($0.url)") })
    }
}

struct MigrateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "migrate", abstract: "Creates the store's schema, or upgrades it to this version.")

    @OptionGroup var store: StoreOption

    @Flag(
        name: .customLong("print"),
        help: "Print the migration as SQL for your own migration tool, and connect to no database. Only for PostgreSQL."
    )
    var printsScript: Bool = false

    func run() async throws {
        if printsScript {
            let script = try StoreChoice.migrationScript(for: store.isGiven ? store.value : nil, schema: store.schema)
            guard Console.print(script) == 0 else { throw Failure(.software, "the script could not be written") }
            return
        }
        try await StoreChoice.migrate(store.value, schema: store.schema)
        Console.print("The schema is up to date.")
    }
}

struct AuditCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "audit", abstract: "Checks that the stock counters, the reservations and the ledger agree.",
        discussion: """
            The audit only reads the store, and changes nothing.

            EXIT STATUS
              0   every invariant holds
              1   an invariant is broken; stdout has one line for each finding, up to 100
              64  the arguments are invalid
              69  the store cannot be reached
              78  the store does not exist, or is misconfigured
            """)

    @OptionGroup var store: StoreOption

    func run() async throws {
        let store = try await store.open(createsFile: false)
        let report: AuditReport
        do {
            report = try await store.audit(grace: .seconds(30))
        } catch {
            await store.close()
            throw Failure(error)
        }
        await store.close()
        for finding in report.allFindings { Console.print("\(finding.rule): \(finding.detail)") }
        Console.print(
            "\(report.buckets) buckets and \(report.reservations) reservations, \(report.allFindings.count) findings"
                + (report.mayHaveMore
                    ? "; there may be more, because the report has reached its limit: fix these, and audit again" : ""))
        if !report.isClean { throw ExitCode(1) }
    }
}

struct RushCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rush", abstract: "Load-tests a running service with virtual buyers who all want one item.",
        discussion: """
            Buyers arrive on schedule, however slowly the service responds (an open loop). Latencies are measured \
            from each buyer's arrival. Nobody else should buy the item during the test. At the end, each request \
            that got no response or got a reservation is sent again, to check its outcome.

            EXAMPLE
              export RESERVATION_ADMIN_TOKEN=...   # the same token as for `serve`
              reservation-service rush --units 100 --buyers 1000 --seconds 5

            REPORT
              expired before that  holds that expired before the buyer could act on them
              sold out for         buyers who were told that the item is sold out
              gave up              buyers who were refused for another reason, by code
              accepted, rejected   the latencies of holds and of refusals
              oversell             units sold or held beyond the capacity
              lost                 reservations that were missing or changed afterwards
              duplicates           reservations made twice, or that no buyer received
              stuck                holds that remained long after their expiry
              unanswered           requests that never got a response
              unaccounted          units by which the ledger's totals do not add up

            EXIT STATUS
              0   nothing was oversold, lost, sold twice or left unanswered, no hold is
                  stuck, the totals add up, and no invariant is broken
              1   at least one of these checks failed
              69  the service cannot be reached, or the test cannot be run on it
            """)

    @Option(
        name: .customLong("url"),
        help: "The URL of the service. Repeat the option to spread the buyers over several processes in turn.")
    var urls = ["http://127.0.0.1:8080"]

    @Option(help: "The item to buy. It must be a counted item of the demonstration.")
    var item = "drop-locked"

    @Option(help: "The number of units to add before the test. Pass 0 to sell only the existing stock.")
    var units = 1_000

    @Option(help: "The number of virtual buyers.")
    var buyers = 20_000

    @Option(help: "The number of seconds over which the buyers arrive.")
    var seconds = 10.0

    @Option(
        help: """
            The percentage of buyers who send their request twice, either simultaneously or after the first response.
            """)
    var duplicates = 5.0

    @Flag(
        help: """
            Let 40% of the buyers confirm, 30% cancel, and 30% leave their hold to expire. Without this flag, all \
            buyers confirm.
            """)
    var lifecycle = false

    @Option(
        help: """
            The maximum number of buyers who are active at once. Further buyers are dropped, and the report counts \
            them.
            """)
    var outstanding = 8_192

    @Option(
        help: ArgumentHelp(
            """
            The operator's token, which is needed to add units and to check the ledger and the invariants. The \
            default is RESERVATION_ADMIN_TOKEN.
            """, valueName: "token"))
    var adminToken: String?

    func validate() throws {
        guard (0...100_000).contains(units) else { throw ValidationError("--units must be from 0 to 100000") }
        guard (1...200_000).contains(buyers) else { throw ValidationError("--buyers must be from 1 to 200000") }
        guard (0.1...3_600).contains(seconds) else { throw ValidationError("--seconds must be from 0.1 to 3600") }
        guard (0...100).contains(duplicates) else { throw ValidationError("--duplicates must be from 0 to 100") }
        guard outstanding > 0 else { throw ValidationError("--outstanding must be at least 1") }
    }

    func run() async throws {
        var plan = RushPlan(urls: urls, item: item)
        plan.maximumOutstanding = outstanding
        (plan.units, plan.buyers, plan.seconds) = (units, buyers, seconds)
        (plan.duplicatePercent, plan.isLifecycle) = (duplicates, lifecycle)
        plan.adminToken = adminToken ?? Console.environment("RESERVATION_ADMIN_TOKEN")
        guard try await RushOnTerminal(plan).run().isClean else { throw ExitCode(1) }
    }
}

/// Runs a load test, with a progress line if stdout is a terminal, and prints the table of results.
struct RushOnTerminal {
    let plan: RushPlan

    init(_ plan: RushPlan) { self.plan = plan }

    private var place: String { plan.urls.joined(separator: ", ") }

    func run() async throws -> RushResult {
        Console.print(
            "\(plan.buyers) buyers in \(Int(plan.seconds)) s for \(plan.units) units of \(plan.item) at \(place)")
        let result: RushResult
        do {
            result = try await Rush(plan).run { progress in
                guard Console.isTerminal else { return }
                FileHandle.standardOutput.write(Data("\r\u{1B}[2K  \(progress.line)".utf8))
            }
        } catch let failure as RushFailure {
            throw failure
        } catch {
            throw RushFailure("the service at \(place) cannot be reached: \(error)")
        }
        if Console.isTerminal { FileHandle.standardOutput.write(Data("\r\u{1B}[2K".utf8)) }
        Console.print(result.table)
        return result
    }
}

struct DemoCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo", abstract: "Runs a short demonstration, and then keeps serving until Ctrl-C.",
        discussion: """
            The demonstration runs a flash sale, pauses a lock holder until its lease expires to show that its late \
            write is refused, and sells the best seats of a theatre. It uses a private Redis server and a temporary \
            store, unless you name your own servers.
            """)

    @OptionGroup var options: ServeOptions

    @Flag(help: "Exit after the demonstration, instead of serving.")
    var once = false

    @Option(help: "The number of virtual buyers.")
    var buyers = 1_500

    @Option(help: "The number of units in the flash sale.")
    var units = 100

    func run() async throws {
        var server = try options.server(logLevel: .warning)
        // The demo leaves no data behind, unless the user has named a store.
        server.keepsNothing = !options.store.isGiven
        server.signals = [.sigterm, .sigint]
        // Browsers keep URLs in their history, so a URL may contain only a token that ends with the demo.
        let isLasting = server.settings.adminToken != nil
        let token = server.settings.adminToken ?? Caller.makeSecret()
        server.settings.adminToken = token
        let demo = Demonstration(token: token, buyers: buyers, units: units, isOver: once)
        if once {
            try await server.run(while: { try await demo.show($0) })
        } else {
            try await server.run(while: { running in
                try await demo.show(running)
                let operatorURL = "\(running.url)/operator" + (isLasting ? "" : "#\(token)")
                Console.print("\nServing until Ctrl-C: \(running.url)   operator: \(operatorURL)")
                while !Task.isCancelled {
                    try? await Task.sleep(for: .milliseconds(200))
                }
            })
        }
    }
}

struct PausedHolderCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "paused-holder", abstract: "Plays the paused lock holder for `demo`.", shouldDisplay: false)

    @OptionGroup var store: StoreOption
    @OptionGroup var nodes: NodeOption

    @Option var item: String
    @Option var prefix = ServiceSettings.defaultPrefix

    func run() async throws {
        try await PausedHolder(
            store: store.value, schema: store.schema, nodes: nodes.nodeSet(), item: item, prefix: prefix
        ).run()
    }
}
