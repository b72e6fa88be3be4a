import GRDB
import Reservations

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Finds a page of reservations through the index of the query's narrowest condition.
///
/// The indexes are partial, so holds and resolved reservations are read apart and merged.
/// The parameters are holder, reference, item, the last id, the time, the limit, a bucket and the least id of interest.
package struct ReservationSearch {
    let tables: Tables
    let query: ReservationQuery
    let last: ReservationID?
    let limit: Int

    func run() throws -> [Reservation] {
        try newestIDs().map { try tables.existing(ReservationID($0)).seen(at: tables.now) }
    }

    private func newestIDs() throws -> [UUID] {
        guard limit > 0 else { return [] }
        guard let item = query.item, query.holder == nil, query.reference == nil else {
            return try newest(Self.statements(for: query).flatMap { try ids($0) })
        }
        // Among recent reservations a hall that is on sale fills the page sooner than by asking each of its seats.
        let recent = try ids(Self.recent(query))
        if recent.count == limit { return recent }
        var found: [UUID] = []
        // Once the page is full, only newer reservations matter.
        var floor: UUID?
        for bucket: Int64 in try tables.all(
            "SELECT id FROM bucket WHERE item = ?", [item], { try $0.decode(atIndex: 0) })
        {
            for sql in Self.statements(for: query) { found += try ids(sql, bucket: bucket, above: floor) }
            guard found.count >= limit * 2 else { continue }
            found = newest(found)
            if found.count == limit { floor = found.last }
        }
        return newest(found)
    }

    private func newest(_ ids: [UUID]) -> [UUID] { Array(Set(ids).sorted(by: >).prefix(limit)) }

    private func ids(_ sql: String, bucket: Int64? = nil, above floor: UUID? = nil) throws -> [UUID] {
        // Every id lies between an empty blob and one that is longer than an id.
        let lower: any DatabaseValueConvertible = floor ?? Data()
        let upper: any DatabaseValueConvertible = last?.uuid ?? Data(repeating: 0xFF, count: 17)
        let arguments: StatementArguments = [
            query.holder, query.reference, query.item, upper, tables.milliseconds, limit, bucket, lower,
        ]
        return try tables.all(sql, arguments) { try $0.decode(atIndex: 0) }
    }

    package static func statements(for query: ReservationQuery) -> [String] {
        if query.reference != nil { return [select("reservation_by_reference", "true", query)] }
        if query == ReservationQuery() { return [select(nil, "true", query)] }
        var statements: [String] = []
        if [nil, .held, .expired].contains(query.state) { statements.append(holds(query)) }
        if query.state != .held { statements += resolved(query) }
        return statements
    }

    private static func holds(_ query: ReservationQuery) -> String {
        if query.holder != nil { return select("reservation_of_holder", "r.state = 'held'", query) }
        if query.item != nil { return selectLines("reservation_line_held", "l.state = 'held'", query) }
        return select(
            "reservation_due", "r.state = 'held' AND r.expires_at \(query.state == .held ? ">" : "<=") ?5", query)
    }

    private static func resolved(_ query: ReservationQuery) -> [String] {
        if query.holder != nil { return [select("reservation_resolved_of", "r.state <> 'held'", query)] }
        if query.item != nil { return [selectLines("reservation_line_resolved", "l.state <> 'held'", query)] }
        return (query.state?.storedNames ?? []).map {
            select("reservation_by_state", "r.resolved_at IS NOT NULL AND r.state = '\($0)'", query)
        }
    }

    private static func select(_ index: String?, _ predicate: String, _ query: ReservationQuery) -> String {
        """
        SELECT r.id FROM reservation r \(index.map { "INDEXED BY \($0)" } ?? "")
        WHERE \(predicate) AND r.id < ?4 AND r.id > ?8 AND \(conditions(query)) ORDER BY r.id DESC LIMIT ?6
        """
    }

    private static func selectLines(_ index: String, _ predicate: String, _ query: ReservationQuery) -> String {
        """
        SELECT l.reservation_id FROM reservation_line l INDEXED BY \(index) CROSS JOIN reservation r ON r.id = l.reservation_id
        WHERE l.bucket_id = ?7 AND \(predicate) AND l.reservation_id < ?4 AND l.reservation_id > ?8
            AND \(query.state?.condition(now: "?5") ?? "true")
        ORDER BY l.reservation_id DESC LIMIT ?6
        """
    }

    private static func recent(_ query: ReservationQuery) -> String {
        """
        SELECT r.id FROM (SELECT * FROM reservation WHERE id < ?4 AND id > ?8 ORDER BY id DESC LIMIT ?6 * 10) r
        WHERE \(conditions(query)) ORDER BY r.id DESC LIMIT ?6
        """
    }

    private static func conditions(_ query: ReservationQuery) -> String {
        let item = """
            EXISTS (SELECT 1 FROM reservation_line l CROSS JOIN bucket b ON b.id = l.bucket_id
                WHERE l.reservation_id = r.id AND b.item = ?3)
            """
        var conditions = [query.state?.condition(now: "?5") ?? "true"]
        if query.holder != nil { conditions.append("r.holder = ?1") }
        if query.reference != nil { conditions.append("r.reference = ?2") }
        if query.item != nil { conditions.append(item) }
        return conditions.joined(separator: " AND ")
    }
}
