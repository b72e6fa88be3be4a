import RedislockKit
import Reservations

/// How the service runs. The defaults serve one machine.
package struct ServiceSettings: Sendable {
    /// `sqlite:PATH`, or a URL of PostgreSQL.
    package var store: String
    /// Of PostgreSQL; `nil` for the library's default.
    package var schema: String?
    /// The maximum number of connections to PostgreSQL; `nil` for the library's default.
    package var poolSize: Int?
    package var nodes: NodeSet
    package var strategy = StrategyName.locked
    /// Whether `locked` falls back to `atomic` while Redis is unavailable.
    package var fallsBack: Bool = false
    /// The server of waiting lines; `nil` for the first of the nodes.
    package var queueNode: String?
    /// Whether this process decides in waiting lines, or only lets buyers wait in them. At least one must.
    package var decidesInLines = true
    /// Put before the names of locks and streams. Each store on a Redis needs its own.
    package var prefix = Self.defaultPrefix
    /// For a store that has no lines yet. A demonstration has few items, and each line has connections of its own.
    package var linePartitions = 4
    package var host = "127.0.0.1"
    /// 0 for a free one.
    package var port = 8080
    /// `nil` turns administration off. So does an empty text: a variable that nobody has filled in is empty.
    package var adminToken: String? {
        didSet { if adminToken?.isEmpty == true { adminToken = nil } }
    }
    /// With it a server acts for its users. `nil` or an empty text turns that off.
    package var backendToken: String? {
        didSet { if backendToken?.isEmpty == true { backendToken = nil } }
    }
    /// Whether buyers may confirm and return, or only the backend and the operator.
    package var buyersConfirm = true
    /// Where the page sends a buyer to pay, with the ids of the cart in the query.
    package var checkoutURL: String?
    package var lateConfirmation = ReservationService.Configuration.LateConfirmation.reject
    /// For a service behind a proxy with TLS: its cookie is sent over nothing else and set by no other host.
    package var isBehindTLS = false
    /// How many proxies append to `X-Forwarded-For`; `nil` for one behind TLS, else none.
    package var trustedProxies: Int?
    /// How long a hold lasts when the request does not say.
    package var hold: Duration = .seconds(180)
    package var limits = Limits()
    /// By item; they go before the catalogue's.
    package var itemStrategies: [String: StrategyName] = [:]
    /// Whether a store without an import gets the demonstration's stock at the start.
    package var stocksCatalogue = true
    /// Whether it migrates the schema at its start, or only checks it.
    package var migrates: Bool = true

    package struct Limits: Sendable {
        /// Of one caller. An identity costs nothing: who wants more makes another.
        package var requestsPerSecond = 20.0
        package var burst = 60.0
        package var bodyBytes = 16 * 1024
        package var headerBytes = 16 * 1024
        package var connections = 8_192
        /// How many requests may be under way: a second's worth of a flash sale. As many again for existing reservations and operators.
        package var requests = 2_048
        /// While a crowd has been waiting for longer, new requests for its items are refused.
        package var maximumWait: Duration = .seconds(1)
        /// How long a request may take, without its body.
        package var requestTime: Duration = .seconds(20)
        /// How long a connection may say nothing, in the middle of a request too.
        package var idleTime: Duration = .seconds(60)
        /// Listeners of live events at once, of items and of lines.
        package var streams = 4_096
        /// How many of them may be one caller's in lines. More than wait there: one that was lost counts for a while.
        package var lineStreams = 12
        /// How often listeners are told that the connection lives, though nothing has changed. Whole seconds.
        package var heartbeat: Duration = .seconds(15)
        /// How many events a listener may be behind. A slower one is disconnected, and comes back with `Last-Event-ID`.
        package var bufferedEvents = 32
        /// How many reservations of one caller may be unconfirmed.
        package var liveHolds = 6
        /// How many requests may wait in one line.
        package var waitingInLine = 100_000
        /// How many requests of one caller may wait in lines.
        package var waitingRequests = 6
        /// A buyer who was away from a line for longer than this loses the turn.
        package var lineSilence: Duration = .seconds(300)
        /// The shortest hold that may be asked for.
        package var shortestHold: Duration = .seconds(2)
        /// With all its extensions; `nil` for the library's defaults.
        package var longestHold: Duration?
        /// How many lines a cart may have. A body has room for as many with the longest names.
        package var cartLines = 50 {
            didSet { bodyBytes = max(bodyBytes, cartLines * 320) }
        }

        package init() {}

        /// Allows fewer connections if the process may not have so many files open. Listeners get half of them, so that
        /// others can still buy.
        package mutating func fit(openFiles: Int) {
            let room = max(1, openFiles - min(OpenFiles.reserve, openFiles / 2))
            guard room < connections else { return }
            connections = room
            streams = min(streams, max(1, room / 2))
        }

        /// How many connections a rush may open in the service's own process, beside those that the service accepts.
        package func rushConnections(openFiles: Int) -> Int {
            let spare = openFiles - OpenFiles.reserve - connections
            return min(RushPlan.mostConnections, max(spare, min(OpenFiles.reserve / 2, openFiles / 4)))
        }
    }

    /// With it, all names are the library's defaults, and so are shared with processes that set no prefix.
    package static let defaultPrefix = "rsv:"

    var linePrefix: String { prefix + "line:" }
    var queuePrefix: String { prefix + "q:" }

    /// Of every lock that the service takes, so that the client checks its settings against it at the start.
    var lockTTL: Duration { min(.seconds(5), nodes.maximumTTL) }

    /// All but the strategies.
    var reservations: ReservationService.Configuration {
        var configuration = ReservationService.Configuration()
        configuration.hold = hold
        configuration.lateConfirmation = lateConfirmation
        configuration.limits.minimumHold = min(limits.shortestHold, hold)
        configuration.limits.linesPerRequest = limits.cartLines
        configuration.limits.liveHoldsPerHolder = limits.liveHolds
        if let longest = limits.longestHold {
            configuration.limits.maximumHold = longest
            configuration.limits.maximumTotalHold = longest
            configuration.requestRetention = max(configuration.requestRetention, longest)
        }
        return configuration
    }

    package init(store: String, nodes: NodeSet) {
        self.store = store
        self.nodes = nodes
    }
}
