import Reservations

/// One participant of a random history. It records its calls and their results.
struct HistoryActor: Sendable {
    enum Deed: Sendable {
        case reserve([Line], key: String)
        case confirm(ReservationID, key: String?)
        case cancel(ReservationID)
        case giveBack(ReservationID)
        case extend(ReservationID)
    }

    let name: String
    let service: ReservationService
    let rig: Rig
    var dice: Dice
    /// The latest result that the actor has received for each of its reservations.
    var told: [ReservationID: Reservation] = [:]
    /// The reservations that were aged, and so may have expired.
    var aged: Set<ReservationID> = []
    /// Calls with an unknown outcome. They are repeated once the connection works again.
    var unresolved: [Deed] = []
    private var keys: [(key: String, lines: [Line], id: ReservationID)] = []
    private var serial = 0

    init(name: String, service: ReservationService, rig: Rig, seed: UInt64) {
        self.name = name
        self.service = service
        self.rig = rig
        dice = Dice(seed: seed)
    }

    mutating func step() async throws {
        serial += 1
        let own = told.keys.sorted { $0.description < $1.description }.randomElement(using: &dice)
        switch Int.random(in: 0..<100, using: &dice) {
        case 0..<40: try await act(.reserve(randomLines(), key: "key \(serial)"))
        case 40..<48:
            guard let old = keys.randomElement(using: &dice) else { return }
            try await act(.reserve(old.lines, key: old.key), expecting: old.id)
        case 48..<66: if let own { try await act(.confirm(own, key: dice.chance(50) ? "pay \(serial)" : nil)) }
        case 66..<80: if let own { try await act(.cancel(own)) }
        case 80..<86: if let own { try await act(.giveBack(own)) }
        case 86..<90: if let own { try await act(.extend(own)) }
        case 90..<96:
            guard let own else { return }
            try await rig.harness.age(own, by: .seconds(400))
            aged.insert(own)
        default: _ = try? await service.sweep()
        }
    }

    private mutating func randomLines() -> [Line] {
        let count = Int.random(in: 1...3, using: &dice)
        return RandomHistory.buckets.shuffled(using: &dice).prefix(count).map {
            Line($0, quantity: $0.kind == .seat ? 1 : Int.random(in: 1...2, using: &dice))
        }
    }

    private mutating func act(_ deed: Deed, expecting id: ReservationID? = nil) async throws {
        let task = Task { [name, service] in
            try await outcome { () async throws(ReservationError) in
                try await Self.perform(deed, service, name)
            }
        }
        if dice.chance(8) {
            for _ in 0..<Int.random(in: 0..<10, using: &dice) { await Task.yield() }
            task.cancel()
        }
        switch try await task.value {
        case .success(let reservation):
            // The key may also return the reservation that a late confirmation has put in its place.
            try check(
                id == nil || reservation.id == id || reservation.id == id?.replacement,
                "A repeated key returned another reservation.")
            record(reservation, deed)
        case .failure(let error):
            try Self.requireHonest(error)
            if error.code == .outcomeUnknown { unresolved.append(deed) }
        }
    }

    /// Nothing in a history gives a store a reason to report that it has failed, is misconfigured or is closed.
    private static func requireHonest(_ error: ReservationError) throws {
        let never: [ReservationError.Code] = [.failed, .misconfigured, .closed]
        try check(!never.contains(error.code), "\(error.code.name): \(error.message)")
    }

    private mutating func record(_ reservation: Reservation, _ deed: Deed) {
        told[reservation.id] = reservation
        if case .reserve(let lines, let key) = deed { keys.append((key, lines, reservation.id)) }
    }

    private static func perform(
        _ deed: Deed, _ service: ReservationService, _ name: String
    ) async throws(ReservationError) -> Reservation {
        switch deed {
        case .reserve(let lines, let key): try await service.reserve(lines, for: name, key: key)
        case .confirm(let id, let key): try await service.confirm(id, for: name, key: key)
        case .cancel(let id): try await service.cancel(id, for: name)
        case .giveBack(let id): try await service.giveBack(id, for: name)
        case .extend(let id): try await service.extend(id, for: name, ttl: .seconds(900))
        }
    }

    /// Repeats every call with an unknown outcome over a working connection. Any result except "unknown" settles it.
    mutating func settle() async throws {
        for deed in unresolved {
            switch try await outcome({ () async throws(ReservationError) in try await Self.perform(deed, service, name)
            })
            {
            case .success(let reservation): record(reservation, deed)
            case .failure(let error):
                try Self.requireHonest(error)
                try check(error.code != .outcomeUnknown, "The outcome is still unknown, although the connection works.")
            }
        }
    }

    /// Returns the stored reservation. Its state must be the one that the actor last saw, or a possible successor of
    /// it.
    func verify(_ id: ReservationID) async throws -> Reservation {
        guard let last = told[id] else { throw ContractViolation("The actor has received no result for \(id).") }
        // Read from the store, because for a hold that was confirmed late the service returns its replacement.
        guard let now = try await rig.store.reservation(id, holder: name) else {
            throw ContractViolation("\(id) is gone.")
        }
        let touched = unresolved.contains { $0.touches(id) }
        let allowed: Bool =
            switch (last.state, now.state) {
            case (.held, .held), (.confirmed, .confirmed), (.cancelled, .cancelled), (.expired, .expired),
                (.returned, .returned):
                true
            case (.held, .expired): aged.contains(id)
            case (.held, _), (.confirmed, .returned): touched
            default: false
            }
        try check(allowed, "\(name) last saw the reservation as \(last.state), but it is \(now.state).")
        try same(now.lines, last.lines, "Lines")
        return now
    }
}

extension HistoryActor.Deed {
    func touches(_ reservation: ReservationID) -> Bool {
        switch self {
        case .reserve: false
        case .confirm(let id, _), .cancel(let id), .giveBack(let id), .extend(let id): id == reservation
        }
    }
}
