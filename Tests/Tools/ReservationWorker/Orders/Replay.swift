import Reservations

/// Reconstructs the reservations and the stock from the feed alone.
struct Replay {
    private(set) var flaws: [String] = []
    private var known: [ReservationID: (state: Reservation.State, stored: Reservation)] = [:]
    private var units: [Reservation.State: [Bucket: Int]] = [:]
    /// The number of rooms that each holder has held or bought.
    private var rooms: [String: Int] = [:]

    init(_ events: [ReservationEvent]) {
        for event in events { apply(event) }
        // A hold reads as expired before a sweeper records its expiry.
        for (state, stored) in known.values where state != stored.state && (state, stored.state) != (.held, .expired) {
            flaws.append("\(stored.id) is \(stored.state), and by the feed \(state)")
        }
    }

    func differences(from states: [BucketState]) -> [String] {
        states.compactMap { state in
            let (held, sold) = (units[.held]?[state.bucket] ?? 0, units[.confirmed]?[state.bucket] ?? 0)
            return (held, sold) == (state.held, state.sold) ? nil : "\(state): by the feed held \(held), sold \(sold)"
        }
    }

    private mutating func apply(_ event: ReservationEvent) {
        let reservation = event.reservation
        switch event.kind {
        case .held: move(reservation, from: nil, to: .held)
        case .confirmed where reservation.replaces.flatMap({ known[$0] })?.state == .expired:
            move(reservation, from: nil, to: .confirmed)
        case .confirmed: move(reservation, from: .held, to: .confirmed)
        case .cancelled: move(reservation, from: .held, to: .cancelled)
        case .expired: move(reservation, from: .held, to: .expired)
        case .returned: move(reservation, from: .confirmed, to: .returned)
        case .changed:
            guard let old = reservation.replaces.flatMap({ known[$0] }), [.held, .confirmed].contains(old.state) else {
                return flaws.append("\(reservation.id) replaces nothing that was held or sold")
            }
            move(old.stored, from: old.state, to: .replaced)
            move(reservation, from: nil, to: old.state)
        }
        // A holder id is out of use long before any of its holds expires, so expiries do not affect this count.
        if let count = rooms[reservation.holder], count > StockKeeper.limit {
            flaws.append("\(reservation.holder) is over the limit with \(count) at event \(event.cursor)")
        }
    }

    private mutating func move(_ reservation: Reservation, from old: Reservation.State?, to new: Reservation.State) {
        let found = known.updateValue((new, reservation), forKey: reservation.id)?.state
        if found != old { flaws.append("\(reservation.id) goes from \(found?.rawValue ?? "nothing") to \(new)") }
        if let found { count(reservation, as: found, times: -1) }
        count(reservation, as: new, times: 1)
    }

    private mutating func count(_ reservation: Reservation, as state: Reservation.State, times: Int) {
        guard state == .held || state == .confirmed else { return }
        for line in reservation.lines {
            units[state, default: [:]][line.bucket, default: 0] += times * line.quantity
            if line.bucket.item == StockKeeper.item { rooms[reservation.holder, default: 0] += times * line.quantity }
        }
    }
}
