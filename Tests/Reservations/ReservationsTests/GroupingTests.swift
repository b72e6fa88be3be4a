import Testing

@testable import Reservations

@Suite("The group in which a write continues")
struct GroupingTests {
    typealias Row = (from: Grouping, error: StoreError, batch: BatchSummary?, next: Grouping.Next)

    static let skipping = BatchSummary(didWait: false, isShared: true, isMixed: true)
    static let mixed = BatchSummary(isShared: true, isMixed: true)
    static let equalCarts = BatchSummary(isShared: true)
    static let single = BatchSummary()
    static let busy = StoreError(.busy, "A lock timeout.")
    static let failed = StoreError(.failed, "A bad member.")

    static let rows: [Row] = [
        (.anyItem, .leftOutOfBatch, skipping, .regroup(.anyItemAgain)),
        (.anyItemAgain, .leftOutOfBatch, skipping, .regroup(.sameItems)),
        (.sameItems, .leftOutOfBatch, mixed, .regroup(.alone)),
        (.anyItem, .leftOutOfBatch, equalCarts, .regroup(.alone)),

        (.sameItems, busy, mixed, .regroup(.sameCart)),
        (.sameItems, busy.with(.exhausted), mixed, .regroup(.sameCart)),
        (.sameItems, busy, equalCarts, .retry(.sameCart)),
        (.sameItems, busy.with(.exhausted), equalCarts, .retry(.sameItems)),
        (.sameCart, busy, mixed, .retry(.sameCart)),
        (.anyItem, StoreError(.busy, "No free connection.", attempts: 0), skipping, .retry(.sameCart)),
        (.anyItem, busy, nil, .retry(.sameCart)),
        (.alone, busy, nil, .retry(.alone)),

        (.anyItem, failed, skipping, .regroup(.alone)),
        (.sameCart, StoreError(.refusedByConstraint, "A constraint."), equalCarts, .regroup(.alone)),
        (.sameItems, StoreError(.misconfigured, "A bad name."), mixed, .regroup(.alone)),
        (.anyItem, failed, single, .retry(.anyItem)),
        (.alone, failed, nil, .retry(.alone)),

        (.anyItem, StoreError(.failed, "A lost response.", effect: .unknown), skipping, .retry(.anyItem)),
        (.anyItem, StoreError(.busy, "A late response.", effect: .unknown), skipping, .retry(.sameCart)),
        (.anyItem, StoreError(.unavailable, "An outage."), skipping, .retry(.anyItem)),
        (.anyItem, .cancelledBeforeSending, skipping, .retry(.anyItem)),
        (.anyItem, StoreError(.closed, "A closed store."), skipping, .retry(.anyItem)),
    ]

    @Test("A write regroups without using up a try only if its batch may be to blame")
    func table() {
        for row in Self.rows {
            #expect(row.from.next(after: row.error, in: row.batch) == row.next, "\(row)")
        }
    }
}
