import Reservations

/// Finds the labels of an item's seats. A stored seat keeps its label, however a file names it, and is never added a second time.
struct SeatMatcher {
    private typealias Words = SeatAddress.Words

    private static let advice: String =
        "add a column seat_id with the seat's stored label, next to section, row and seat. If it really is a "
        + "different seat, pass --allow-similar-ids"

    private let stored: [String: Seat]
    /// The labels of the stored seats, except for withdrawn ones.
    private let onSale: Set<String>
    private let allowsSimilar: Bool
    /// If several seats have one address, the first of their labels.
    private var byAddress: [[Words]: String] = [:]
    /// The seats that have no location, by the words of their labels.
    private var byLabel: [Words: [String]] = [:]

    /// Returns the rows with the labels of their seats.
    static func label(
        _ rows: [StockRow], stored: [Seat], onSale: Set<String>, allowsSimilar: Bool, refusal: inout ImportRefusal
    ) -> [StockRow] {
        guard stored.contains(where: { $0.location != nil }) || rows.contains(where: { $0.seating != nil }) else {
            return rows
        }
        let matcher = SeatMatcher(stored: stored, onSale: onSale, allowsSimilar: allowsSimilar)
        return matcher.label(known: rows) ?? matcher.label(rows, refusal: &refusal)
    }

    private init(stored seats: [Seat], onSale: Set<String>, allowsSimilar: Bool) {
        stored = Dictionary(seats.map { ($0.label, $0) }) { first, _ in first }
        self.onSale = onSale
        self.allowsSimilar = allowsSimilar
        let cache = WordCache()
        for seat in seats {
            guard let identity = seat.location.map({ SeatAddress($0, cache: cache).identity }) else {
                byLabel[SeatAddress.words(of: seat.label), default: []].append(seat.label)
                continue
            }
            if let other = byAddress.updateValue(seat.label, forKey: identity), other < seat.label {
                byAddress[identity] = other
            }
        }
    }

    /// Returns `nil` unless each row names a stored seat by its id or its address, so that nothing has to be inferred.
    private func label(known rows: [StockRow]) -> [StockRow]? {
        var rows: [StockRow] = rows
        for index in rows.indices {
            if let seating = rows[index].seating {
                guard let label = seating.id ?? byAddress[seating.address.identity] else { return nil }
                rows[index].bucket = .seat(rows[index].bucket.item, label)
            }
            guard stored[Self.label(of: rows[index])] != nil else { return nil }
        }
        return rows
    }

    private func label(_ rows: [StockRow], refusal: inout ImportRefusal) -> [StockRow] {
        let words = rows.map { SeatAddress.words(of: Self.label(of: $0)) }
        let counts = Dictionary(words.map { ($0, 1) }, uniquingKeysWith: +)
        let isUnique = words.map { counts[$0] == 1 }
        var labelled = label(rows, isUnique: isUnique, isWholeHall: true)
        if !unlisted(by: labelled).isEmpty { labelled = label(rows, isUnique: isUnique, isWholeHall: false) }
        if !allowsSimilar { checkNewSeats(in: labelled, areCellsUnique: !isUnique.contains(false), refusal: &refusal) }
        return labelled
    }

    private static func label(of row: StockRow) -> String { SpreadsheetText.unprotecting(row.bucket.label) }

    private func unlisted(by rows: [StockRow]) -> [Seat] {
        onSale.subtracting(rows.map(Self.label)).sorted().compactMap { stored[$0] }
    }

    /// - Parameters:
    ///   - isUnique: For each row, whether no other row has the same seat cell.
    ///   - isWholeHall: Whether a stored seat may be recognized without its section. If the file lists only part of a
    ///     hall, `Balcony A1` could be either a new seat or the stored `A1`.
    private func label(_ rows: [StockRow], isUnique: [Bool], isWholeHall: Bool) -> [StockRow] {
        let seatings = stored.isEmpty ? [] : rows.compactMap(\.seating)
        let spellings = seatings.flatMap { Set($0.address.spellings.prefix(isWholeHall ? 3 : 1)) }
        let uses = Dictionary(spellings.map { ($0, 1) }, uniquingKeysWith: +)
        let known: [String?] = zip(rows, isUnique).map { row, isUnique in
            guard let seating = row.seating else { return nil }
            return seating.id
                ?? storedLabel(of: seating.address, cell: isUnique ? Self.label(of: row) : nil, uses: uses)
        }
        // If the seat cells alone tell all seats of the hall apart, they serve as the labels.
        let areCellsLabels =
            !isUnique.contains(false) && stored.values.allSatisfy { $0.label == $0.location?.number ?? $0.label }
            && zip(rows, known).allSatisfy { $1 != nil || stored[Self.label(of: $0)] == nil }
        return zip(rows, rows.indices).map { row, index in
            guard let address = row.seating?.address else { return row }
            let cell = Self.label(of: row)
            let isLabel =
                areCellsLabels
                || (isUnique[index] && address.isWrittenInFull && stored[cell] == nil)
            var row = row
            row.bucket = .seat(row.bucket.item, known[index] ?? (isLabel ? cell : address.label))
            return row
        }
    }

    /// - Parameter uses: For each spelling, the number of seats in the file that it could mean.
    private func storedLabel(of address: SeatAddress, cell: String?, uses: [Words: Int]) -> String? {
        guard !stored.isEmpty else { return nil }
        if let label = byAddress[address.identity] { return label }
        if let cell, let seat = stored[cell], seat.location == nil { return cell }
        // The stored seats may have no sections yet.
        if uses[address.spellings[1]] == 1, let label = byAddress[[[]] + address.identity.dropFirst()] {
            return label
        }
        for spelling in address.spellings where uses[spelling] == 1 {
            if let labels = byLabel[spelling], labels.count == 1 { return labels[0] }
        }
        return nil
    }

    /// Refuses the first new seat that may be one of the stored seats that the file does not list.
    private func checkNewSeats(in rows: [StockRow], areCellsUnique: Bool, refusal: inout ImportRefusal) {
        let new = rows.filter { $0.bucket.kind == .seat && stored[Self.label(of: $0)] == nil }
        let unlisted = unlisted(by: rows)
        guard !unlisted.isEmpty else { return }
        let listsStoredSeats = new.count < rows.count
        // The new seats could be the unlisted ones, with a renamed section or row.
        let mayRename = listsStoredSeats ? new.count * 2 >= unlisted.count : new.count == unlisted.count
        var anywhere: [Words: String] = [:]
        var withoutSection: [Words: String] = [:]
        var inOtherRow: [[Words]: String] = [:]
        for seat in unlisted.reversed() {
            let words = SeatAddress.words(of: seat.label)
            let address = seat.location.map { SeatAddress($0) }
            for spelling in (address?.spellings ?? []) + [words] { anywhere[spelling] = seat.label }
            guard let address else {
                for spelling in [Array(words.suffix(2)), words.suffix(2).reversed()] {
                    withoutSection[spelling] = seat.label
                }
                continue
            }
            if address.section.isEmpty { withoutSection[address.spellings[1]] = seat.label }
            if mayRename, listsStoredSeats { inOtherRow[[address.identity[0], address.identity[2]]] = seat.label }
        }
        // In a hall's first layout, the names of the seats may be unrelated to their stored labels.
        let anyOther = byAddress.isEmpty && !areCellsUnique ? unlisted.first?.label : nil
        for row in new {
            var others = [anywhere[SeatAddress.words(of: Self.label(of: row))]]
            if let address = row.seating?.address {
                let short = address.spellings[1]
                others = [address.section.isEmpty || mayRename ? anywhere[short] : nil, withoutSection[short]]
                others += [inOtherRow[[address.identity[0], address.identity[2]]], anyOther]
            }
            guard let other = others.compactMap(\.self).first else { continue }
            return refusal.add(
                row: row.number, .seat,
                "\(CellText.quoted(Self.label(of: row))) is not in the store, but may be a stored seat under "
                    + "another name, such as \(CellText.quoted(other)), which the file does not list: \(Self.advice)")
        }
    }
}
