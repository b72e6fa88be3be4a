import HeapModule

/// What the board keeps of one line, under its lock.
extension TicketBoard {
    /// Somebody who waits.
    struct Waiter {
        let observer: Observer
        /// Until when.
        let limit: ContinuousClock.Instant?
    }

    struct Slot {
        let number: Int64
        var waiters: [UInt64: Waiter] = [:]
        var wanted: Wanted?
    }

    /// A number in a line. It may stand there although nobody waits for it any more.
    struct Turn: Comparable {
        let number: Int64
        let name: RequestName

        static func < (left: Turn, right: Turn) -> Bool { left.number < right.number }
        static func == (left: Turn, right: Turn) -> Bool { left.number == right.number }
    }

    struct LineState {
        var slots: [RequestName: Slot] = [:]
        var turns = Heap<Turn>()
        /// To be looked up: their number has come, or it is not known whether it has.
        var late: Set<RequestName> = []
        var lookedAt: ContinuousClock.Instant?
        var served: Int64 = 0
        /// The greatest number that anybody has waited for here.
        var greatest: Int64 = 0
        var rate = ServiceRate()
        var noted: (served: Int64, decided: Int) = (0, 0)
        var heardAt: ContinuousClock.Instant?
        /// When a caller last asked for a position without listening.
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
        // While a line stands still, buyers may come and go without end.
        guard turns.count > slots.count * 2 + Self.few else { return }
        turns = Heap(turns.unordered.filter { slots[$0.name]?.number == $0.number })
    }

    /// Returns the streams to finish without the lock.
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

    /// The requests to look up now: all, if they are few. There are many only after the queue lost its entries: then
    /// all of them once a second, or each batch would cost a look-up of everybody who waits.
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
    /// The state that a verdict tells those who wait; `nil` when the store must be asked.
    func told(_ verdict: BatchOutcome.Verdict) -> QueuedRequest.State? {
        switch (verdict.kind, verdict.answer) {
        case (.skipped, _): return .skipped
        case (.failed, _): return .failed
        case (.refused, .refused(let outcome)?): return .decided(outcome)
        case (.held, .held(let hold)?):
            // With another id, another call with the same key has made the claim.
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
