import Foundation
import Reservations

/// Builds the overview for the operator's page.
struct OperatorView {
    let shop: Shop

    /// - Parameter chosen: the items to show; `nil` for all.
    func json(of chosen: [Catalogue.Item]?, in language: ReservationError.Language) async throws -> JSON {
        var items: [JSON] = []
        let snapshots =
            if let chosen { try await shop.stock.snapshots(ofFew: chosen) } else {
                try await shop.stock.snapshots(of: shop.catalogue.items)
            }
        for snapshot in snapshots {
            let counts = shop.observer.counters.counts(of: snapshot.item.id)
            items.append(
                .members(
                    snapshot.members(in: language) + [
                        ("holds", .int(counts.held)), ("refused", .int(counts.refused)),
                        ("retries", .int(counts.retries)), ("staleFences", .int(counts.staleFences)),
                    ]))
        }
        let catalogue = shop.catalogue
        let counts = shop.observer.counters.all.filter { catalogue.item($0.key) != nil }.values
        let held = counts.reduce(0) { $0 + $1.held }
        let retries = counts.reduce(0) { $0 + $1.retries }
        let audit = await shop.auditor.last
        let lines = try await shop.lineWatch.lags().map { lag in
            JSON.object([
                ("line", .int(lag.line)), ("waiting", .int(lag.waiting)), ("oldestSeconds", .int(lag.oldestSeconds)),
            ])
        }
        return .members([
            ("serverTime", .time(Date())), ("startedAt", .time(shop.started)),
            ("store", .string(shop.settings.store.hasPrefix("sqlite:") ? "SQLite" : "PostgreSQL")),
            ("nodes", .int(shop.settings.nodes.urls.count)), ("listeners", .int(await shop.hub.count)),
            ("items", .array(items)), ("lines", .array(lines)), ("holds", .int(held)), ("retries", .int(retries)),
            ("staleFencesRefused", .int(shop.registry.total("reservations_stale_fences_total"))),
            ("invariants", audit.map { Self.json($0.report, at: $0.at) }), ("rush", await shop.rushDesk.json()),
        ])
    }

    static func json(_ report: AuditReport, at time: Date) -> JSON {
        .object([
            ("clean", .bool(report.isClean)), ("checkedAt", .time(time)), ("buckets", .int(report.buckets)),
            ("reservations", .int(report.reservations)), ("more", .bool(report.mayHaveMore)),
            (
                "findings",
                .array(
                    report.allFindings.map {
                        .object([("rule", .string($0.rule)), ("detail", .string($0.detail))])
                    })
            ),
        ])
    }
}

extension AuditReport {
    /// The findings about stock, followed by those about orders.
    package var allFindings: [(rule: String, detail: String)] {
        findings.map { ($0.rule.rawValue, $0.detail) } + orderFindings.map { ($0.rule.rawValue, $0.detail) }
    }
}
