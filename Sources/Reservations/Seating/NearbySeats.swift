import Reactor

/// Finds the free seats around a seat, in halls whose locations are stored.
final class NearbySeats: Sendable {
    private struct Entry {
        /// `nil` for a hall without stored locations.
        var plan: SeatingPlan?
        var layoutVersion: Int64?
        /// A hall without stored locations is not read again before this time.
        var nextRead: ContinuousClock.Instant = .now
    }

    private static let maximumHalls: Int = 256

    private let store: any SeatingStore
    private let halls: OutlinedMutex<[Bucket: Entry]> = OutlinedMutex([:])

    init(store: any SeatingStore) {
        self.store = store
    }

    /// Returns free seats for each of these seats of one item, the nearest first. It omits seats that have no location.
    func free(near seats: Set<Bucket>, of item: String) async throws(StoreError) -> [Bucket: [Bucket]] {
        guard var entry = beginRead(of: item) else { return [:] }
        let availability = try await store.availability(ofSeats: item, since: nil)
        if entry.layoutVersion != availability.layoutVersion {
            let all = try await store.seats(ofItem: item)
            entry.plan = all.contains { $0.location != nil } ? SeatingPlan(SeatLayout(all)) : nil
            entry.layoutVersion = availability.layoutVersion
        }
        // At this interval, the reads take about one percent of the time.
        entry.nextRead = .now + max(.seconds(1), .microseconds(500) * availability.free.count)
        save(entry, of: item)
        guard let plan = entry.plan else { return [:] }
        let free = Set(availability.free)
        return seats.reduce(into: [:]) { result, seat in
            result[seat] = plan.seats(near: seat.label, among: free)?.map { .seat(item, $0) }
        }
    }

    /// Returns the hall's cache entry, or `nil` if a recent read found no stored locations.
    private func beginRead(of item: String) -> Entry? {
        halls.withLock { halls in
            guard let entry = halls[.counted(item)] else { return Entry() }
            guard entry.plan != nil || entry.nextRead <= .now else { return nil }
            halls[.counted(item)]?.nextRead = .now + .seconds(1)
            return entry
        }
    }

    private func save(_ entry: Entry, of item: String) {
        halls.withLock { halls in
            if halls.count >= Self.maximumHalls, let other = halls.keys.randomElement() { halls[other] = nil }
            halls[.counted(item)] = entry
        }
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
