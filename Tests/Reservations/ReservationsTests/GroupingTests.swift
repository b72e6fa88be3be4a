import Testing

@testable import Reservations

@Suite("The group in which a write continues")
struct GroupingTests {
    typealias Row = (from: Grouping, error: StoreError, batch: BatchSummary?, next: Grouping.Next)

    static let skipping = BatchSummary(didWait: false, isShared: true, isMixed: true)
    static let inTurns = BatchSummary(didWait: false, queueTakesTurns: true)
    static let first = Grouping.anyItem(skips: 0)
    static let mixed = BatchSummary(isShared: true, isMixed: true)
    static let equalCarts = BatchSummary(isShared: true)
    static let single = BatchSummary()
    static let busy = StoreError(.busy, "A lock timeout.")
    static let failed = StoreError(.failed, "A bad member.")

    static let rows: [Row] = [
        (first, .leftOutOfBatch, skipping, .regroup(.anyItem(skips: 1))),
        (.anyItem(skips: 1), .leftOutOfBatch, skipping, .regroup(.sameItems)),
        (.anyItem(skips: 6), .leftOutOfBatch, inTurns, .regroup(.anyItem(skips: 7))),
        (.anyItem(skips: 7), .leftOutOfBatch, inTurns, .regroup(.sameItems)),
        (.sameItems, .leftOutOfBatch.with(.postponed), BatchSummary(), .regroup(first)),
        (first, .unfitForBatch, inTurns, .regroup(.anyItem(skips: 1))),
        (.anyItem(skips: 1), .unfitForBatch, inTurns, .regroup(.sameItems)),
        (.sameItems, .unfitForBatch, mixed, .regroup(.alone)),
        (.sameItems, .leftOutOfBatch, mixed, .regroup(.alone)),
        (first, .leftOutOfBatch, equalCarts, .regroup(.alone)),

        (.sameItems, busy, mixed, .regroup(.sameCart)),
        (.sameItems, busy.with(.exhausted), mixed, .regroup(.sameCart)),
        (.sameItems, busy, equalCarts, .retry(.sameCart)),
        (.sameItems, busy.with(.exhausted), equalCarts, .retry(.sameItems)),
        (.sameCart, busy, mixed, .retry(.sameCart)),
        (first, StoreError(.busy, "No free connection.", attempts: 0), skipping, .retry(.sameCart)),
        (first, busy, nil, .retry(.sameCart)),
        (.alone, busy, nil, .retry(.alone)),

        (first, failed, skipping, .regroup(.alone)),
        (.sameCart, StoreError(.refusedByConstraint, "A constraint."), equalCarts, .regroup(.alone)),
        (.sameItems, StoreError(.misconfigured, "A bad name."), mixed, .regroup(.alone)),
        (first, failed, single, .retry(first)),
        (.alone, failed, nil, .retry(.alone)),

        (first, StoreError(.failed, "A lost response.", effect: .unknown), skipping, .retry(first)),
        (first, StoreError(.busy, "A late response.", effect: .unknown), skipping, .retry(.sameCart)),
        (first, StoreError(.unavailable, "An outage."), skipping, .retry(first)),
        (first, .cancelledBeforeSending, skipping, .retry(first)),
        (first, StoreError(.closed, "A closed store."), skipping, .retry(first)),
    ]

    @Test("A write changes its group without using up a try only if its batch may have caused the failure")
    func table() {
        for row in Self.rows {
            #expect(row.from.next(after: row.error, in: row.batch) == row.next, "\(row)")
        }
    }
}
