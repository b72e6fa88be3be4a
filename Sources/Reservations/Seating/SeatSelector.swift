/// Chooses blocks of adjacent seats in one hall. It knows which seats are free, and which of those this process is claiming.
struct SeatSelector: Sendable {
    /// A seat, by its row and its index in that row.
    struct Index: Hashable, Sendable {
        let row: Int
        let seat: Int
    }

    enum Choice: Equatable {
        case seats([Index])
        /// The request could be met only with seats that this process is currently claiming.
        case claimed
        case tooFew(largestBlock: Int, free: Int)
    }

    private struct Row: Sendable {
        /// `nil` for a seat without a location, which is a row by itself.
        let section: String?
        /// The row's index in the layout.
        let ordinal: Int
        let labels: [String]
        let positions: [Int]
        let scores: [Int]
        let bestScore: Int
        var isFree: [Bool]
        var isClaimed: [Bool]
        var freeCount: Int = 0

        /// The ranges of neighbours that are all free.
        func runs(withClaimed: Bool) -> [Range<Int>] {
            var runs: [Range<Int>] = []
            for seat in labels.indices where isFree[seat] && (withClaimed || !isClaimed[seat]) {
                if let last = runs.last, last.upperBound == seat, positions[seat - 1] + 1 == positions[seat] {
                    runs[runs.count - 1] = last.lowerBound..<seat + 1
                } else {
                    runs.append(seat..<seat + 1)
                }
            }
            return runs
        }
    }

    /// The sort key of a block, where lower is better: its total score, the single seats that it leaves, its row, and
    /// its distance from the row's middle. If the request avoids single seats, `avoided` repeats their number, so that
    /// it is compared first.
    private typealias Merit = (avoided: Int, score: Int, singles: Int, row: Int, offCentre: Int)

    /// The rows, sorted by their best seats.
    private var rows: [Row]
    /// The index of each seat by the UTF-8 bytes of its label, because labels are compared byte by byte.
    private var indices: [[UInt8]: Index] = [:]

    /// No seat is free at first.
    init(_ layout: SeatLayout) {
        func row(_ ordinal: Int, _ section: String?, _ labels: [String], _ positions: [Int], _ scores: [Int]) -> Row {
            let none = labels.map { _ in false }
            return Row(
                section: section, ordinal: ordinal, labels: labels, positions: positions, scores: scores,
                bestScore: scores.min() ?? 0, isFree: none, isClaimed: none)
        }
        let placed = layout.rows.enumerated().map {
            row($0, $1.section, $1.seats.map(\.label), $1.seats.map(\.location.position), $1.seats.map(\.score))
        }
        let unplaced = zip(placed.count..., layout.unplaced).map {
            row($0, nil, [$1], [0], [SeatLayout.score(ofRow: $0)])
        }
        rows = (placed + unplaced).sorted { ($0.bestScore, $0.ordinal) < ($1.bestScore, $1.ordinal) }
        for (row, labels) in rows.map(\.labels).enumerated() {
            for (seat, label) in labels.enumerated() { indices[Array(label.utf8)] = Index(row: row, seat: seat) }
        }
    }

    var isEmpty: Bool { rows.isEmpty }
    var count: Int { indices.count }
    /// Whether any seat has a location.
    var hasRows: Bool { rows.contains { $0.section != nil } }
    func hasSection(_ name: String) -> Bool { rows.contains { $0.section == name } }

    func index(of label: String) -> Index? { indices[Array(label.utf8)] }
    func label(at index: Index) -> String { rows[index.row].labels[index.seat] }

    // MARK: What is free

    mutating func takeAll() {
        for row in rows.indices where rows[row].freeCount > 0 {
            rows[row].isFree = rows[row].labels.map { _ in false }
            rows[row].freeCount = 0
        }
    }

    mutating func setFree(_ isFree: Bool, at index: Index) {
        guard rows[index.row].isFree[index.seat] != isFree else { return }
        rows[index.row].isFree[index.seat] = isFree
        rows[index.row].freeCount += isFree ? 1 : -1
    }

    mutating func setClaimed(_ isClaimed: Bool, at index: Index) { rows[index.row].isClaimed[index.seat] = isClaimed }

    // MARK: Choosing

    /// Chooses seats for a request, and marks them as claimed.
    ///
    /// - Parameters:
    ///   - request: how many seats, and where.
    ///   - detour: how many suitable rows to skip. It is ignored if no suitable row would remain.
    ///   - maySplit: whether the party may be split. Pass `true` only if all free seats are known.
    mutating func choose(_ request: BestSeats, detour: Int = 0, maySplit: Bool) -> Choice {
        let block =
            best(request.count, for: request, detour: detour)
            ?? (detour > 0 ? best(request.count, for: request, detour: 0) : nil)
        if let block { return .seats(claim(block)) }
        let runs = runLengths(in: request.section, withClaimed: true)
        let free = runs.reduce(0, +)
        guard runs.allSatisfy({ $0 < request.count }) else { return .claimed }
        guard maySplit, request.allowsApart, free >= request.count else {
            return .tooFew(largestBlock: runs.max() ?? 0, free: free)
        }
        return split(request).map(Choice.seats) ?? .claimed
    }

    /// Takes the largest blocks first, so that the party is split as little as possible.
    private mutating func split(_ request: BestSeats) -> [Index]? {
        let runs = runLengths(in: request.section, withClaimed: false).sorted(by: >)
        guard runs.reduce(0, +) >= request.count else { return nil }
        var seats: [Index] = []
        for length in runs where seats.count < request.count {
            seats += claim(best(min(length, request.count - seats.count), for: request, detour: 0) ?? [])
        }
        return seats
    }

    private mutating func claim(_ seats: [Index]) -> [Index] {
        for index in seats { setClaimed(true, at: index) }
        return seats
    }

    private func runLengths(in section: String?, withClaimed: Bool) -> [Int] {
        rows.filter { $0.freeCount > 0 && (section == nil || $0.section == section) }
            .flatMap { $0.runs(withClaimed: withClaimed).map(\.count) }
    }

    private func best(_ count: Int, for request: BestSeats, detour: Int) -> [Index]? {
        var best: (merit: Merit, row: Int, start: Int)?
        var passed = 0
        for index in rows.indices where rows[index].freeCount >= count {
            let row = rows[index]
            // Stop once no later row can be better, so that the search time does not grow with the hall.
            if let merit = best?.merit,
                (merit.avoided, merit.score, merit.singles, merit.row) < (0, row.bestScore * count, 0, row.ordinal)
            {
                break
            }
            guard request.section == nil || row.section == request.section,
                let block = Self.best(count, in: row, avoidsSingles: request.avoidsSingles)
            else { continue }
            passed += 1
            if passed > detour, best.map({ block.merit < $0.merit }) ?? true {
                best = (block.merit, index, block.start)
            }
        }
        return best.map { best in (best.start..<best.start + count).map { Index(row: best.row, seat: $0) } }
    }

    private static func best(_ count: Int, in row: Row, avoidsSingles: Bool) -> (merit: Merit, start: Int)? {
        let ends = (row.positions.first ?? 0) + (row.positions.last ?? 0)
        var best: (merit: Merit, start: Int)?
        for run in row.runs(withClaimed: false) where run.count >= count {
            for start in run.lowerBound...run.upperBound - count {
                let block = start..<start + count
                let singles = [start - run.lowerBound, run.upperBound - block.upperBound].count { $0 == 1 }
                let offCentre = abs(row.positions[start] + row.positions[block.upperBound - 1] - ends)
                let merit: Merit = (
                    avoidsSingles ? singles : 0, row.scores[block].reduce(0, +), singles, row.ordinal, offCentre
                )
                if best.map({ merit < $0.merit }) ?? true { best = (merit, start) }
            }
        }
        return best
    }
}
