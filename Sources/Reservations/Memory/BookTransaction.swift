#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Has the book while the store is locked. It cannot roll back: only counters can refuse a write, and rules write those first.
final class BookTransaction: StoreTransaction {
    private var book = Book()
    let now: Date

    fileprivate init(now: Date) {
        self.now = now
    }

    /// Swapped, for a second reference would make the first write copy all.
    fileprivate func exchange(_ other: inout Book) { swap(&book, &other) }

    func time(after duration: Duration) -> Date { now.addingTimeInterval(duration / .seconds(1)) }

    // MARK: Buckets

    func state(of bucket: Bucket) -> BucketState? { book.state(of: bucket) }

    func states(ofItem item: String, after last: Bucket?, limit: Int) -> [BucketState] {
        let all = book.states { bucket in bucket.item.hasSameBytes(as: item) && last.map { $0 < bucket } ?? true }
        return Array(all.prefix(max(limit, 0)))
    }

    /// Refuses what the constraints of a schema do.
    func apply(_ moves: [Move], fence: Int64) throws {
        var changed: [Bucket: Book.Row] = [:]
        for move in moves {
            var row = changed[move.bucket] ?? book.rows[move.bucket] ?? Book.Row()
            row.capacity += move.capacity
            row.held += move.held
            row.sold += move.sold
            row.version += 1
            row.fence = max(row.fence, fence)
            guard row.held >= 0, row.sold >= 0, row.held + row.sold <= row.capacity,
                row.capacity <= move.bucket.maximumCapacity
            else { throw StoreError(.refusedByConstraint, "The change would have oversold \(move.bucket).") }
            changed[move.bucket] = row
        }
        book.rows.merge(changed) { _, new in new }
    }

    func enter(_ moves: [Move], of reservation: ReservationID?, actor: String, fence: Int64) {
        for move in moves {
            book.ledger.append(
                LedgerEntry(
                    sequence: (book.ledger.last?.sequence ?? 0) + 1, bucket: move.bucket, reservation: reservation,
                    kind: move.kind, capacityDelta: move.capacity, heldDelta: move.held, soldDelta: move.sold,
                    fence: fence, actor: actor, at: now))
        }
    }

    // MARK: Items

    func restrictions(of item: String) -> Restrictions {
        guard let row = book.items[.counted(item)] else { return Restrictions() }
        return Restrictions(isClosed: row.isClosed, limit: row.terms.limitPerBuyer, window: row.terms.window)
    }

    func terms(of item: String) -> ItemTerms? { book.items[.counted(item)]?.terms }

    func seats(ofItem item: String) -> [Seat] {
        book.seats(ofItem: item).map { Seat($0.label, location: book.locations[$0]) }
    }

    func write(locationsOf levels: [StockLevel]) {
        for level in levels { book.locations[level.bucket] = level.location }
        if !levels.isEmpty { book.layoutVersion += 1 }
    }

    func write(_ terms: ItemTerms) {
        var item = book.items[.counted(terms.item)] ?? Book.Item(terms: ItemTerms(terms.item))
        if item.terms.limitPerBuyer != terms.limitPerBuyer { item.limitedAt = now }
        if item.terms.window != terms.window { item.scheduledAt = now }
        item.terms = terms
        item.terms.condition = nil
        book.items[.counted(terms.item)] = item
    }

    func write(isClosed: Bool, item: String) {
        book.items[.counted(item), default: Book.Item(terms: ItemTerms(item))].isClosed = isClosed
    }

    func units(of item: String, holder: String) -> Int { book.units(of: item, holder: holder, now: now) }

    // MARK: Reservations

    func stored(_ id: ReservationID) -> Reservation? { book.reservations[id] }

    func insert(_ reservation: Reservation) { update(reservation) }

    func update(_ reservation: Reservation) {
        book.reservations[reservation.id] = reservation
        if reservation.state == .held { book.holds.insert(reservation.id) } else { book.holds.remove(reservation.id) }
    }

    private var held: some Sequence<Reservation> { book.holds.lazy.compactMap { self.book.reservations[$0] } }

    func liveHolds(of holder: String) -> Int { held.count { $0.expiresAt > now && $0.belongs(to: holder) } }

    func holds(on bucket: BucketState, of holder: String) -> Holds {
        var holds = Holds()
        for hold in held where hold.expiresAt > now {
            guard let line = hold.lines.first(where: { $0.bucket == bucket.bucket }) else { continue }
            if hold.belongs(to: holder) {
                holds.own += line.quantity
            } else {
                holds.others += line.quantity
                holds.release = min(holds.release ?? hold.expiresAt, hold.expiresAt)
            }
        }
        return holds
    }

    func due(_ buckets: [Bucket]?, limit: Int) -> [ReservationID] {
        let wanted = buckets.map(Set.init)
        return held.filter { $0.expiresAt <= now && $0.lines.contains { wanted?.contains($0.bucket) ?? true } }
            .sorted { ($0.expiresAt, $0.id.description) < ($1.expiresAt, $1.id.description) }
            .prefix(limit).map(\.id)
    }

    func rename(holder: String, to pseudonym: String) -> Int { book.rename(holder: holder, to: pseudonym) }

    // MARK: Requests and lines

    func request(_ name: RequestName) -> RequestRow? { book.requests[name] }

    func write(_ request: RequestRow) { book.write(request) }

    func partition(_ number: Int) -> PartitionRow? {
        book.partitions.indices.contains(number) ? book.partitions[number] : nil
    }

    func write(_ partition: PartitionRow, as number: Int) { book.partitions[number] = partition }

    func waiting(in partition: Int, newcomers: Int, limit: Int) -> Int { book.waitingIn[partition]?.count ?? 0 }

    func waiting(of caller: String) -> Int { book.waitingOfCaller[Array(caller.utf8)] ?? 0 }
}

extension Book {
    package mutating func transaction<Value>(
        at now: Date, _ body: (any StoreTransaction) throws -> Value
    ) throws(StoreError) -> Value {
        let transaction = BookTransaction(now: now)
        transaction.exchange(&self)
        defer { transaction.exchange(&self) }
        do {
            return try body(transaction)
        } catch {
            throw error as? StoreError ?? StoreError(.failed, "\(error)")
        }
    }
}
