import RedisLocks
import Reservations
import ServiceLifecycle

struct Shop: Sendable {
    static let ticket: Bucket = .counted("ticket")

    let locks: RedisLocks
    let reservations: ReservationService
    let documents: Documents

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

    /// Every process runs this service, but only one of them updates the report in each hour.
    func hourlyReports(_ publish: @escaping @Sendable (String) -> Void) throws -> some Service {
        try locks.jobService("hourly-report", schedule: .every(.seconds(3600)), guarantee: .untilDone) { _, _ in
            publish(try await updateReport())
        }
    }

    /// Only the leader reads the feed. If it crashes before it saves the bookmark, the next leader repeats that sale.
    func followSales(_ handle: @escaping @Sendable (Reservation) async throws -> Void) throws -> some Service {
        try locks.leaderService("sales") { lease in
            let bookmark: String = try await documents.load("bookmark") ?? "0"
            // Write first, so that a leader whose token is refused handles no sale.
            try await documents.save(bookmark, as: "bookmark", token: lease.fencingToken)
            let events: EventFeed.Events = reservations.feed.events(after: bookmark)
            for try await event in events.cancelOnGracefulShutdown() where event.kind == .confirmed {
                try await handle(event.reservation)
                try await documents.save(event.bookmark, as: "bookmark", token: lease.fencingToken)
            }
        }
    }
}
