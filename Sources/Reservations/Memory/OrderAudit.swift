#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Checks the links and the buyers' limits of a book.
struct OrderAudit {
    let book: Book
    let now: Date
    let grace: Duration

    var findings: [OrderFinding] {
        book.reservations.values.flatMap { reservation in
            OrderFinding.Rule.allCases.filter { isBroken($0, by: reservation) }.map { OrderFinding($0, reservation.id) }
        }
    }

    private func isBroken(_ rule: OrderFinding.Rule, by new: Reservation) -> Bool {
        let old = new.replaces.flatMap { book.reservations[$0] }
        let changed = old?.state == .expired ? nil : old
        switch rule {
        case .link:
            if let next = new.replacedBy, new.isLive || book.reservations[next]?.replaces != new.id { return true }
            return new.replaces != nil && (old?.replacedBy != new.id || !new.belongs(to: old?.holder))
        case .deadline: return changed.map { new.hardDeadline > $0.hardDeadline } ?? false
        case .partialReturn:
            return old?.state == .returned && new.lines.subtracting(old?.lines ?? []).contains { $0.quantity > 0 }
        case .buyerLimit:
            return new.seen(at: now).isLive && new.lines.contains { exceeds($0.bucket.item, new, after: changed) }
        }
    }

    private func exceeds(_ item: String, _ new: Reservation, after old: Reservation?) -> Bool {
        guard let row = book.items[.counted(item)], let limit = row.terms.limitPerBuyer,
            new.createdAt > row.limitedAt.addingTimeInterval(grace / .seconds(1)),
            new.lines.units(of: item) > old?.lines.units(of: item) ?? 0
        else { return false }
        return book.units(of: item, holder: new.holder, now: now) > limit
    }
}
