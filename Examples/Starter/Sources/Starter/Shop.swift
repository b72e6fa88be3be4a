import Logging
import RedisLocks
import Reservations

struct Shop: Sendable {
    static let ticket: Bucket = .counted("ticket")

    let locks: RedisLocks
    let reservations: ReservationService
    let documents: Documents
    let logger: Logger

    /// Setting a capacity is idempotent, so every process may do it at every start.
    func stock() async throws {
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

    /// Every process calls this once a minute, and the first call in each hour runs the body.
    func reportHourly() async throws {
        try await locks.runOnce("hourly-report", every: .seconds(3600)) { _ in
            let report: String = try await updateReport()
            logger.info("Hourly report", metadata: ["report": "\(report)"])
        }
    }

    /// Only the leader reads the feed. If it crashes before it saves the bookmark, the next leader repeats that sale.
    func followSales(_ handle: (Reservation) async throws -> Void) async throws {
        try await locks.withLeadership("sales") { lease in
            let bookmark: String = try await documents.load("bookmark") ?? "0"
            for try await event in reservations.feed.events(after: bookmark) where event.kind == .confirmed {
                try await handle(event.reservation)
                try await documents.save(event.bookmark, as: "bookmark", token: lease.fencingToken)
            }
        }
    }
}
