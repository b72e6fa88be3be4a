import HeapModule

/// The board's state for one partition, which the board's lock protects.
extension TicketBoard {
    /// A caller that is waiting for a request's decision.
    struct Waiter {
        let observer: Observer
        /// The time at which the caller stops waiting, or `nil` for no limit.
        let limit: ContinuousClock.Instant?
    }

    struct Slot {
        let number: Int64
        var waiters: [UInt64: Waiter] = [:]
        var wanted: Wanted?
    }

    /// A request's number in its partition. It may remain in the heap after its last waiter has left.
    struct Turn: Comparable {
        let number: Int64
        let name: RequestName

        static func < (left: Turn, right: Turn) -> Bool { left.number < right.number }
        static func == (left: Turn, right: Turn) -> Bool { left.number == right.number }
    }

    struct LineState {
        var slots: [RequestName: Slot] = [:]
        var turns = Heap<Turn>()
        /// The requests to look up in the store, because their turn has come or may have come.
        var late: Set<RequestName> = []
        var lookedAt: ContinuousClock.Instant?
        var served: Int64 = 0
        /// The greatest number of any request that a caller in this process has waited for.
        var greatest: Int64 = 0
        var rate = ServiceRate()
        var noted: (served: Int64, decided: Int) = (0, 0)
        var heardAt: ContinuousClock.Instant?
        /// When a caller last polled for a position.
        var askedAt: ContinuousClock.Instant?
        var toldAt: ContinuousClock.Instant?
        var told: Int64 = -1
        /// The earliest time at which a waiter's limit ends.
        var firstLimit: ContinuousClock.Instant?
    }
}

extension TicketBoard.LineState {
    mutating func add(
        _ waiter: TicketBoard.Waiter, _ id: UInt64, to name: RequestName, number: Int64, _ wanted: TicketBoard.Wanted?
    ) {
        var slot = slots[name] ?? TicketBoard.Slot(number: 0)
        if slot.number != number {
            slot = TicketBoard.Slot(number: number, waiters: slot.waiters, wanted: wanted)
            turns.insert(TicketBoard.Turn(number: number, name: name))
        }
        slot.wanted = slot.wanted ?? wanted
        slot.waiters[id] = waiter
        slots[name] = slot
        greatest = max(greatest, number)
        if let limit = waiter.limit { firstLimit = min(firstLimit ?? limit, limit) }
    }

    mutating func remove(_ id: UInt64, from name: RequestName) {
        guard slots[name]?.waiters.removeValue(forKey: id) != nil, slots[name]?.waiters.isEmpty == true else { return }
        slots[name] = nil
        late.remove(name)
        // Drop abandoned turns, or the heap would grow without bound while buyers join and leave a stalled partition.
        guard turns.count > slots.count * 2 + Self.few else { return }
        turns = Heap(turns.unordered.filter { slots[$0.name]?.number == $0.number })
    }

    /// Sends a request's waiters their last update and removes them. Finish the returned streams after releasing the
    /// lock.
    mutating func takeOut(_ name: RequestName, telling news: TicketNews) -> [TicketBoard.Observer] {
        late.remove(name)
        let observers = slots.removeValue(forKey: name)?.waiters.values.map(\.observer) ?? []
        for observer in observers { observer.yield(news) }
        return observers
    }

    mutating func dismissLate(at now: ContinuousClock.Instant) -> [TicketBoard.Observer] {
        guard let first = firstLimit, first <= now else { return [] }
        var dismissed: [TicketBoard.Observer] = []
        firstLimit = nil
        for (name, slot) in slots {
            for (id, waiter) in slot.waiters {
                guard let limit = waiter.limit else { continue }
                if limit <= now {
                    waiter.observer.yield(.tooLate)
                    dismissed.append(waiter.observer)
                    remove(id, from: name)
                } else {
                    firstLimit = min(firstLimit ?? limit, limit)
                }
            }
        }
        return dismissed
    }

    /// Returns the requests to look up now: those whose turn has just come, and those in `late`. If `late` is large,
    /// which happens only after the queue has lost its entries, it is included only once a second. Otherwise each batch
    /// would cause a look-up of every waiting request.
    mutating func due() -> [RequestName] {
        let now = ContinuousClock.now
        let all = late.count <= Self.few || lookedAt.map { now - $0 >= .seconds(1) } ?? true
        if all { lookedAt = now }
        var found = all ? Array(late) : []
        while let turn = turns.min, turn.number <= served {
            turns.removeMin()
            if slots[turn.name]?.number == turn.number, late.insert(turn.name).inserted { found.append(turn.name) }
        }
        return found
    }

    private static let few = 500

    mutating func stillWaits(_ name: RequestName, number: Int64) {
        guard let slot = slots[name] else { return }
        if slot.number != number {
            slots[name] = TicketBoard.Slot(number: number, waiters: slot.waiters, wanted: slot.wanted)
            turns.insert(TicketBoard.Turn(number: number, name: name))
        }
        if number > served { late.remove(name) }
    }

    func standing(of number: Int64) -> QueueStanding {
        let position = number > served ? number - served : 1
        return QueueStanding(position: Int(position), estimate: rate.estimate(position: position))
    }
}

extension TicketBoard.Slot {
    /// Returns the request's state according to a verdict, or `nil` if the state must be read from the store.
    func state(after verdict: BatchOutcome.Verdict) -> QueuedRequest.State? {
        switch (verdict.kind, verdict.answer) {
        case (.skipped, _): return .skipped
        case (.failed, _): return .failed
        case (.refused, .refused(let outcome)?): return .decided(outcome)
        case (.held, .held(let hold)?):
            // A different id means that another call with the same key made the claim.
            guard let wanted, wanted.id == hold.id else { return nil }
            return .decided(
                .held(
                    Reservation(
                        id: hold.id, holder: verdict.request.caller, lines: wanted.lines, state: .held,
                        expiresAt: hold.expiresAt, hardDeadline: hold.hardDeadline, createdAt: hold.createdAt,
                        resolvedAt: nil)))
        default: return nil
        }
    }
}
