import Logging
import RedisLocks
import Reservations
import ServiceLifecycle

struct Shop: Sendable {
    static let ticket: Bucket = .counted("ticket")

    let locks: RedisLocks
    let reservations: ReservationService
    let documents: Documents
    let logger: Logger

    /// Creates the tickets at the first start. `set` is idempotent, so two processes may start at the same time.
    func stock() async throws {
        guard try await reservations.allBuckets(of: Self.ticket.item).isEmpty else { return }
        try await reservations.inventory.set([StockLevel(Self.ticket, capacity: 10)], actor: "starter")
    }

    /// Reads from one database and writes to another. The fence keeps an older report from overwriting a newer one.
    func updateReport() async throws -> String {
        try await locks.withFence("report") { token in
            let sold: Int = try await reservations.allBuckets(of: Self.ticket.item).first?.sold ?? 0
            let report: String = "Tickets sold: \(sold)"
            try await documents.save(report, as: "report", token: token)
            return report
        }
    }

    /// Every process calls this once a minute, but the body runs only until it has succeeded once in each hour.
    func reportHourly() async throws {
        try await locks.runOnce("hourly-report", every: .seconds(3600), guarantee: .untilDone) { _ in
            let report: String = try await updateReport()
            logger.info("Hourly report", metadata: ["report": "\(report)"])
        }
    }

    /// Only the leader reads the feed. If it crashes before it saves the bookmark, the next leader repeats that sale.
    func followSales(_ handle: (Reservation) async throws -> Void) async throws {
        try await locks.withLeadershipUnlessShuttingDown("sales") { lease in
            let bookmark: String = try await documents.load("bookmark") ?? "0"
            let events: EventFeed.Events = reservations.feed.events(after: bookmark)
            do {
                // Write first, so that a leader whose token is refused handles no sale.
                try await documents.save(bookmark, as: "bookmark", token: lease.fencingToken)
                for try await event in events.cancelOnGracefulShutdown() where event.kind == .confirmed {
                    try await handle(event.reservation)
                    try await documents.save(event.bookmark, as: "bookmark", token: lease.fencingToken)
                }
            } catch let stale as StaleFence where stale.token == lease.fencingToken {
                if let seen = stale.seen { await lease.raiseTokens(above: seen) }
                throw stale
            }
        }
    }
}
