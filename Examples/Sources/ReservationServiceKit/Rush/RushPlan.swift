/// The settings of a load test (a rush), in which many virtual buyers want the same item at the same time.
package struct RushPlan: Sendable {
    /// The URLs of the service's processes. Buyers are assigned in turn, and a buyer without a response tries the next
    /// one.
    package var urls: [String]
    /// A counted item that nobody else buys during the test.
    package var item: String
    /// The number of units to add before the test, or 0 to sell the existing stock. Adding units needs ``adminToken``.
    package var units = 1_000
    package var buyers = 20_000
    /// The time over which the buyers arrive.
    package var seconds = 10.0
    /// The number of buyers who arrive at the same moment.
    package var burst = 1
    /// The percentage of buyers who send their request twice: half of them concurrently, and half after the response.
    package var duplicatePercent = 5.0
    /// Whether 40% of the buyers confirm, 30% cancel and 30% let their hold expire. Otherwise all confirm.
    package var isLifecycle = false
    /// The length of a hold with ``isLifecycle``, in whole seconds: long enough to confirm, and short enough to wait
    /// for.
    package var hold: Duration = .seconds(5)
    /// An empty token counts as none, as in the service.
    package var adminToken: String? {
        didSet { if adminToken?.isEmpty == true { adminToken = nil } }
    }
    /// How long a buyer tries again while the service is busy. Buyers without an answer ask once more at the end.
    package var patience: Duration = .seconds(30)
    /// The timeout for one response.
    package var answerTime: Duration = .seconds(40)
    /// How long a buyer waits in a line.
    package var linePatience: Duration = .seconds(300)
    /// How many buyers may be active at once; any more are dropped, and counted.
    package var maximumOutstanding = 8_192
    /// The total number of connections to all processes. Further requests wait for a free connection.
    package var connections = min(Self.mostConnections, OpenFiles.limit - min(64, OpenFiles.limit / 2))

    /// This is more than the requests that a service admits at once, so that the service does the queueing or refusing,
    /// but fewer than the connections that it accepts.
    static let mostConnections = 4_096

    package init(urls: [String], item: String) {
        self.urls = urls
        self.item = item
    }

    package init(url: String, item: String) { self.init(urls: [url], item: item) }
}

/// The progress of a load test.
package struct RushProgress: Sendable {
    package var arrived = 0
    package var held = 0
    package var confirmed = 0
    package var soldOut = 0
    package var waiting = 0
    package var retries = 0
    package var elapsed: Duration = .zero

    package init() {}

    package var line: String {
        "\(elapsed.tenths) s  \(arrived) buyers came, \(held) held, \(confirmed) confirmed, \(soldOut) sold out, "
            + "\(waiting) waiting, \(retries) retries"
    }
}

extension Duration {
    /// Seconds with one decimal.
    package var tenths: String {
        let tenths = Int((self / .milliseconds(100)).rounded())
        return "\(tenths / 10).\(tenths % 10)"
    }
}
