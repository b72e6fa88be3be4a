import Reactor

/// Finds the free seats around a seat, in halls whose locations are stored.
final class NearbySeats: Sendable {
    private struct Entry {
        /// `nil` for a hall without stored locations.
        let plan: SeatingPlan?
        let layoutVersion: Int64
        private(set) var free: Set<String> = []
        private(set) var cursor: Int64 = 0
        /// Until this time, only the changes are read, and nothing for a hall without stored locations.
        var nextCompleteRead: ContinuousClock.Instant?

        init(_ seats: [Seat], layoutVersion: Int64) {
            plan = seats.contains { $0.location != nil } ? SeatingPlan(SeatLayout(seats)) : nil
            self.layoutVersion = layoutVersion
        }

        mutating func apply(_ availability: SeatAvailability, at now: ContinuousClock.Instant) {
            cursor = availability.cursor
            guard let taken = availability.taken else {
                if plan != nil { free = Set(availability.free) }
                // At this interval, the reads take about one percent of the time.
                nextCompleteRead = now + max(.seconds(1), .microseconds(500) * availability.free.count)
                return
            }
            free.subtract(taken)
            free.formUnion(availability.free)
        }
    }

    private enum Read {
        case nothing, all
        case changes(since: Int64)
    }

    private static let maximumHalls: Int = 256

    private let store: any SeatingStore
    private let halls: OutlinedMutex<[Bucket: Entry]> = OutlinedMutex([:])

    init(store: any SeatingStore) {
        self.store = store
    }

    /// Returns free seats for each of these seats of one item, the nearest first. It omits seats that have no location.
    func free(near seats: Set<Bucket>, of item: String, at now: ContinuousClock.Instant = .now) async throws(StoreError)
        -> [Bucket: [Bucket]]
    {
        let entry: Entry
        switch beginRead(of: item, at: now) {
        case .nothing: return [:]
        case .all: entry = try await read(item, since: nil, at: now)
        case .changes(let cursor): entry = try await read(item, since: cursor, at: now)
        }
        return seats.reduce(into: [:]) { result, seat in
            result[seat] = entry.plan?.seats(near: seat.label, among: entry.free)?.map { .seat(item, $0) }
        }
    }

    private func beginRead(of item: String, at now: ContinuousClock.Instant) -> Read {
        halls.withLock { halls in
            guard let entry = halls[.counted(item)] else { return .all }
            if let due = entry.nextCompleteRead, now < due {
                return entry.plan == nil ? .nothing : .changes(since: entry.cursor)
            }
            halls[.counted(item)]?.nextCompleteRead = now + .seconds(1)
            return .all
        }
    }

    private func read(_ item: String, since cursor: Int64?, at now: ContinuousClock.Instant) async throws(StoreError)
        -> Entry
    {
        let availability: SeatAvailability = try await store.availability(ofSeats: item, since: cursor)
        let updated: Entry? = halls.withLock { halls in
            guard halls[.counted(item)]?.layoutVersion == availability.layoutVersion else { return nil }
            // An overlapping read may have set the entry back, and these changes would then leave a gap.
            if cursor ?? .min <= halls[.counted(item)]?.cursor ?? .min {
                halls[.counted(item)]?.apply(availability, at: now)
            }
            return halls[.counted(item)]
        }
        if let updated { return updated }
        guard cursor == nil else { return try await read(item, since: nil, at: now) }
        var entry = Entry(try await store.seats(ofItem: item), layoutVersion: availability.layoutVersion)
        entry.apply(availability, at: now)
        halls.withLock { halls in
            if halls.count >= Self.maximumHalls, let other = halls.keys.randomElement() { halls[other] = nil }
            halls[.counted(item)] = entry
        }
        return entry
    }
}

/// The distances between the seats of a hall.
private struct SeatingPlan: Sendable {
    /// The search ends once it has found this many free seats and has covered this many rows.
    private static let enough: (seats: Int, rows: Int) = (100, 7)

    /// The rows of each section, in their order.
    private var sections: [[SeatLayout.Row]] = []
    private var places: [String: (section: Int, row: Int, position: Int)] = [:]

    init(_ layout: SeatLayout) {
        var indices: [String: Int] = [:]
        for row in layout.rows {
            let section = indices[row.section] ?? sections.count
            indices[row.section] = section
            if section == sections.count { sections.append([]) }
            for seat in row.seats { places[seat.label] = (section, sections[section].count, seat.location.position) }
            sections[section].append(row)
        }
    }

    /// Returns free seats, nearest first, or `nil` if the seat has no location. Seats in the same section come first,
    /// and a distance of one row counts as two seats.
    func seats(near label: String, among free: Set<String>) -> [String]? {
        guard let place = places[label] else { return nil }
        var found: [(sections: Int, distance: Int, label: String)] = []
        for section in Self.outwards(from: place.section, in: sections.indices) where found.count < Self.enough.seats {
            // Sections that lie side by side share the names of their rows.
            let origin = sections[section].firstIndex { $0.name == sections[place.section][place.row].name } ?? 0
            for (searched, row) in Self.outwards(from: origin, in: sections[section].indices).enumerated() {
                guard found.count < Self.enough.seats || searched < Self.enough.rows else { break }
                for seat in sections[section][row].seats where free.contains(seat.label) {
                    let across = seat.location.position - place.position
                    let back = 2 * (row - origin)
                    found.append((abs(section - place.section), across * across + back * back, seat.label))
                }
            }
        }
        return found.sorted(by: <).map(\.label)
    }

    private static func outwards(from origin: Int, in indices: Range<Int>) -> [Int] {
        indices.sorted { abs($0 - origin) < abs($1 - origin) }
    }
}
