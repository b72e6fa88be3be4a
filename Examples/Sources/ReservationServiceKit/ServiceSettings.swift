import RedislockKit
import Reservations

/// The settings of the service. The defaults suit a single machine.
package struct ServiceSettings: Sendable {
    /// `sqlite:PATH`, or a PostgreSQL URL.
    package var store: String
    /// The PostgreSQL schema; `nil` for the library's default.
    package var schema: String?
    /// The maximum number of connections to PostgreSQL; `nil` for the library's default.
    package var poolSize: Int?
    package var nodes: NodeSet
    package var strategy = StrategyName.locked
    /// Whether `locked` falls back to `atomic` while Redis is unavailable.
    package var fallsBack: Bool = false
    /// The ttl of the service's locks, and how long a request waits for one. Only tests change it.
    package var lockTime: Duration = .seconds(5)
    /// The Redis server of the waiting lines; `nil` for the first node.
    package var queueNode: String?
    /// Whether this process decides the requests in waiting lines, or only enqueues them. At least one process must
    /// decide.
    package var decidesInLines = true
    /// The prefix of the names of locks and streams. Each store that shares a Redis server needs its own.
    package var prefix = Self.defaultPrefix
    /// The number of partitions for a store that has none yet. It is small, because a demo has few items and each
    /// partition has its own connections.
    package var linePartitions = 4
    package var host = "127.0.0.1"
    /// 0 chooses a free port.
    package var port = 8080
    /// `nil` turns administration off. So does an empty text, which is what an unset variable usually gives.
    package var adminToken: String? {
        didSet { if adminToken?.isEmpty == true { adminToken = nil } }
    }
    /// The token with which a backend acts for its users. `nil` or an empty text turns that off.
    package var backendToken: String? {
        didSet { if backendToken?.isEmpty == true { backendToken = nil } }
    }
    /// Whether buyers may confirm and return. Otherwise only the backend and the operator may. With `nil`, buyers may
    /// do so only in the demonstration's store.
    package var buyersConfirm: Bool?
    /// Whether visitors may take, change and extend holds. Otherwise only the backend may.
    package var visitorsHold: Bool = true
    /// Where the page sends a buyer to pay, with the ids of the cart in the query.
    package var checkoutURL: String?
    package var lateConfirmation = ReservationService.Configuration.LateConfirmation.reject
    /// Whether a TLS proxy is in front. The cookie is then sent only over TLS, and no other host can set it.
    package var isBehindTLS = false
    /// How many proxies append to `X-Forwarded-For`. The default, `nil`, means one behind TLS and none otherwise.
    package var trustedProxies: Int?
    /// How long a hold lasts when the request does not say. A visitor cannot ask for more.
    package var hold: Duration = .seconds(180)
    package var limits = Limits()
    /// Strategies by item id, which override the catalogue's.
    package var itemStrategies: [String: StrategyName] = [:]
    /// Whether a store that is not real gets the demo's stock at startup.
    package var stocksCatalogue = true
    /// Whether the service migrates the schema at startup, or only checks it.
    package var migrates: Bool = true

    package struct Limits: Sendable {
        /// The rate limit for each caller. Identities are free, so a caller can evade it by creating another.
        package var requestsPerSecond = 20.0
        package var burst = 60.0
        package var bodyBytes = 16 * 1024
        package var headerBytes = 16 * 1024
        package var connections = 8_192
        /// The limit on requests in progress, which is about one second of a flash sale. Requests for existing
        /// reservations and from operators have a separate limit of the same size.
        package var requests = 2_048
        /// While many requests have been waiting for longer than this, new requests for their items are refused.
        package var maximumWait: Duration = .seconds(1)
        /// The time limit of a request, not counting the streaming of its response body.
        package var requestTime: Duration = .seconds(20)
        /// How long a connection may be idle, even in the middle of a request.
        package var idleTime: Duration = .seconds(60)
        /// The limit on concurrent event streams, for items and waiting lines together.
        package var streams = 4_096
        /// The limit on one caller's streams for waiting lines. It exceeds ``waitingRequests``, because a broken stream
        /// still counts for a while.
        package var lineStreams = 12
        /// The interval between heartbeats on an event stream, in whole seconds.
        package var heartbeat: Duration = .seconds(15)
        /// How many events a listener may be behind. A slower one is disconnected, and comes back with `Last-Event-ID`.
        package var bufferedEvents = 32
        /// The limit on one caller's live holds.
        package var liveHolds = 6
        /// How many requests may wait in one line.
        package var waitingInLine = 100_000
        /// How many requests of one caller may wait in lines.
        package var waitingRequests = 6
        /// A buyer who was away from a line for longer than this loses the turn.
        package var lineSilence: Duration = .seconds(300)
        /// The shortest hold that a request may ask for.
        package var shortestHold: Duration = .seconds(2)
        /// The longest hold, including all its extensions; `nil` for the library's defaults.
        package var longestHold: Duration?
        /// The limit on the lines of a cart. The body limit grows to fit that many lines with the longest names.
        package var cartLines = 50 {
            didSet { bodyBytes = max(bodyBytes, cartLines * 320) }
        }

        package init() {}

        /// Lowers the connection limit to fit the limit on open files. Listeners get at most half of the connections,
        /// so that others can still buy.
        package mutating func fit(openFiles: Int) {
            let room = max(1, openFiles - min(OpenFiles.reserve, openFiles / 2))
            guard room < connections else { return }
            connections = room
            streams = min(streams, max(1, room / 2))
        }

        /// How many connections a load test may open in the service's own process, besides those that the service
        /// accepts.
        package func rushConnections(openFiles: Int) -> Int {
            let spare = openFiles - OpenFiles.reserve - connections
            return min(RushPlan.mostConnections, max(spare, min(OpenFiles.reserve / 2, openFiles / 4)))
        }
    }

    /// With this prefix, all names are the library's defaults, and so are shared with processes that set no prefix.
    package static let defaultPrefix = "rsv:"

    var linePrefix: String { prefix + "line:" }
    var queuePrefix: String { prefix + "q:" }

    /// The ttl of every lock that the service takes, so that the client can check its settings against it at startup.
    var lockTTL: Duration { min(lockTime, nodes.maximumTTL) }

    /// The library's configuration, except for the strategies.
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
