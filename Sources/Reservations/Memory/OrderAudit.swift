#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Checks the links between reservations and their replacements, and that reservations obey their items' terms.
struct OrderAudit {
    let tables: MemoryTables
    let now: Date
    let grace: Duration
    /// The seats that share their location with another seat.
    private let doubledSeats: Set<Bucket>

    init(tables: MemoryTables, now: Date, grace: Duration) {
        self.tables = tables
        self.now = now
        self.grace = grace
        let places = Dictionary(grouping: tables.locations) {
            [$0.key.item, $0.value.section, $0.value.row, "\($0.value.position)"]
        }
        doubledSeats = Set(places.values.filter { $0.count > 1 }.joined().map(\.key))
    }

    var findings: [OrderFinding] {
        tables.reservations.values.flatMap { reservation in
            OrderFinding.Rule.allCases.filter { isBroken($0, by: reservation) }.map { OrderFinding($0, reservation.id) }
        }
    }

    private func isBroken(_ rule: OrderFinding.Rule, by new: Reservation) -> Bool {
        let old = new.replaces.flatMap { tables.reservations[$0] }
        let changed = old?.state == .expired ? nil : old
        switch rule {
        case .link:
            if let next = new.replacedBy, new.isLive || tables.reservations[next]?.replaces != new.id { return true }
            return new.replaces != nil && (old?.replacedBy != new.id || !new.belongs(to: old?.holder))
        case .deadline: return changed.map { new.hardDeadline > $0.hardDeadline } ?? false
        case .partialReturn:
            return old?.storedState == .returned && !new.isExchange
                && new.lines.subtracting(old?.lines ?? []).contains { $0.quantity > 0 }
        case .buyerLimit:
            return new.seen(at: now).isLive && new.lines.contains { exceeds($0.bucket.item, new, after: changed) }
        case .exchange: return new.isExchange && (old?.storedState != .returned || old?.reference != new.reference)
        case .saleWindow:
            return new.lines.subtracting(changed?.lines ?? []).contains { line in
                guard line.quantity > 0, let row = tables.items[.counted(line.bucket.item)] else { return false }
                return new.createdAt > row.scheduledAt.addingTimeInterval(grace / .seconds(1))
                    && !row.terms.window.contains(new.createdAt)
            }
        case .seatLocation: return new.isLive && new.lines.contains { doubledSeats.contains($0.bucket) }
        }
    }

    private func exceeds(_ item: String, _ new: Reservation, after old: Reservation?) -> Bool {
        guard let row = tables.items[.counted(item)], let limit = row.terms.limitPerBuyer,
            new.createdAt > row.limitedAt.addingTimeInterval(grace / .seconds(1)),
            new.lines.units(of: item) > old?.lines.units(of: item) ?? 0
        else { return false }
        return tables.units(of: item, holder: new.holder, now: now) > limit
    }
}
