@_spi(ReservationService) import Reservations

/// Writes capacities and terms as a stock file. Importing that file again changes nothing.
package struct StockExport {
    /// The columns for windows of sale and for layouts are added if any item has one. `sold` and `closed` come last.
    static let columns: [StockColumn] = [.item, .name, .seat, .night, .capacity, .limit, .strategy]

    private let store: any ReservationStore
    private let service: ReservationService
    private let writer: CSVWriter

    package init(of store: any ReservationStore, isVerbatim: Bool = false) throws(ReservationError) {
        self.store = store
        service = try ReservationService(store: store)
        writer = CSVWriter(isVerbatim: isVerbatim)
    }

    /// Writes only the imported items, because importing the others would put them on sale. If the store has never had
    /// an import, all items are written.
    ///
    /// - Returns: How many items were written, and how many were left out.
    package func write(only wanted: String? = nil, to output: (String) async throws -> Void) async throws -> (
        written: Int, omitted: Int
    ) {
        let stored = try await StoredItems(store, service)
        let hasImports = stored.states.values.contains { $0.terms.kind != nil }
        let ids = stored.ids.filter { wanted == nil || $0 == wanted }
        var layouts: [String: SeatLayout] = [:]
        let reader: BulkReader = BulkReader(service)
        let halls: [String] = ids.filter { stored.states[$0]?.terms.kind ?? .seat == .seat }
        var seatCounts: [String: Int] = [:]
        for (id, allSeats) in zip(halls, try await reader.seats(ofItems: halls)) {
            seatCounts[id] = allSeats.count
            let seats = allSeats.filter { $0.location != nil }
            if !seats.isEmpty { layouts[id] = SeatLayout(seats) }
        }
        let hasWindows = ids.contains { stored.states[$0]?.terms.window ?? SaleWindow() != SaleWindow() }
        let columns =
            Self.columns + (hasWindows ? [.opens, .closes] : []) + (layouts.isEmpty ? [] : StockColumn.layoutColumns)
            + StockColumn.exportColumns
        var text = writer.header(columns.map(\.rawValue))
        let listed: [String] = ids.filter { stored.states[$0]?.terms.kind != nil || !hasImports }
        var result = (written: 0, omitted: ids.count - listed.count)
        var page: ArraySlice<[BucketState]> = []
        for (index, id) in listed.enumerated() {
            if page.isEmpty {
                page = try await reader.states(ofItems: Self.firstPage(of: listed[index...], seatCounts))[...]
            }
            let terms = stored.states[id]?.terms ?? ItemTerms(id)
            let buckets = page.removeFirst().filter { $0.bucket.kind == terms.kind ?? $0.bucket.kind }
            // A file cannot give an item two kinds.
            guard Set(buckets.map(\.bucket.kind)).count == 1 else {
                result.omitted += 1
                continue
            }
            result.written += 1
            let isClosed: Bool = stored.states[id]?.isClosed ?? false
            let isDemo: Bool = try await !stored.demoBuckets(of: id).isEmpty
            let item = ItemState(terms: isDemo ? Self.completed(terms) : terms, isClosed: isClosed)
            text += rows(of: buckets, item: item, layout: layouts[id], columns: columns)
            guard text.utf8.count > 65_536 else { continue }
            try await output(text)
            text = ""
        }
        try await output(text)
        return result
    }

    /// Large halls get short pages, to limit the memory.
    private static func firstPage(of ids: ArraySlice<String>, _ seatCounts: [String: Int]) -> [String] {
        var page: [String] = []
        var seats: Int = 0
        for id in ids.prefix(1_000) where seats < 50_000 {
            page.append(id)
            seats += seatCounts[id] ?? 0
        }
        return page
    }

    /// Adds the names and strategies of the demo's items, which are not in the store.
    private static func completed(_ terms: ItemTerms) -> ItemTerms {
        guard let demo = Catalogue.demo.item(terms.item) else { return terms }
        var terms = terms
        terms[.name] = demo.english
        terms[.strategy] = demo.strategy?.rawValue
        return terms
    }

    /// The terms appear only in the first row, so that there is one cell to edit. Seats are in the order of their rows.
    private func rows(of buckets: [BucketState], item: ItemState, layout: SeatLayout?, columns: [StockColumn])
        -> String
    {
        let places = layout?.rows.flatMap(\.seats) ?? []
        let indices = Dictionary(zip(places.map(\.label), places.indices)) { first, _ in first }
        let sorted = buckets.map { (state: $0, place: indices[$0.bucket.label]) }.sorted {
            $0.place ?? .max < $1.place ?? .max
        }
        return sorted.enumerated().map { index, entry in
            let bucket = entry.state.bucket
            let location = entry.place.map { places[$0].location }
            let cells = columns.map { column -> String in
                switch column {
                case .item: writer.cell(bucket.item)
                case .seat: writer.cell(location?.number ?? bucket.label)
                case .night: bucket.night
                case .capacity: String(entry.state.capacity)
                case .section: writer.cell(location?.section ?? "")
                case .row: writer.cell(location?.row ?? "")
                case .position: location.map { String($0.position) } ?? ""
                case .rank: location?.rank.map { String($0) } ?? ""
                case .rowOrder: location.map { String($0.rowOrder) } ?? ""
                case .seatID: location == nil ? "" : writer.cell(bucket.label)
                case .sold: String(entry.state.sold)
                case .closed: index == 0 && item.isClosed ? "yes" : ""
                default: index == 0 ? writer.cell(item.terms[column] ?? "") : ""
                }
            }
            return writer.row(cells)
        }.joined()
    }
}
