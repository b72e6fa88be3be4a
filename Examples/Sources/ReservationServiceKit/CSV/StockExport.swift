import Reservations

/// Capacities and terms as a stock file, whose import changes nothing.
package struct StockExport {
    private static let columns: [StockColumn] = [.item, .name, .seat, .night, .capacity, .limit, .strategy]

    private let store: any ReservationStore
    private let service: ReservationService
    private let writer: CSVWriter

    package init(of store: any ReservationStore, isVerbatim: Bool = false) throws(ReservationError) {
        self.store = store
        service = try ReservationService(store: store)
        writer = CSVWriter(isVerbatim: isVerbatim)
    }

    /// Writes the imported items, since importing others would put them on sale. A store without an import has all written.
    ///
    /// - Returns: how many items were written, and how many were left out.
    package func write(only wanted: String? = nil, to output: (String) async throws -> Void) async throws -> (
        written: Int, omitted: Int
    ) {
        let stored = try await StoredItems(store, service)
        let hasImports = stored.states.values.contains { $0.terms.kind != nil }
        var text = writer.header(Self.columns.map(\.rawValue))
        var result = (written: 0, omitted: 0)
        for id in stored.ids where wanted == nil || id == wanted {
            let terms = stored.states[id]?.terms ?? ItemTerms(id)
            let isWanted = terms.kind != nil || !hasImports
            let buckets =
                isWanted
                ? try await service.allBuckets(of: id).filter { $0.bucket.kind == terms.kind ?? $0.bucket.kind } : []
            // A file cannot give an item two kinds.
            guard Set(buckets.map(\.bucket.kind)).count == 1 else {
                result.omitted += 1
                continue
            }
            result.written += 1
            text += rows(of: buckets, terms: Self.completed(terms))
            guard text.utf8.count > 65_536 else { continue }
            try await output(text)
            text = ""
        }
        try await output(text)
        return result
    }

    /// The names and strategies of the demonstration are not in the store.
    private static func completed(_ terms: ItemTerms) -> ItemTerms {
        guard terms.kind == nil, let demo = Catalogue.demo.item(terms.item) else { return terms }
        var terms = terms
        terms[.name] = demo.english
        terms[.strategy] = demo.strategy?.rawValue
        return terms
    }

    /// The terms stand in the first row only, so that there is one cell to edit.
    private func rows(of buckets: [BucketState], terms: ItemTerms) -> String {
        buckets.enumerated().map { index, state in
            let term = { (column: StockColumn) in index == 0 ? writer.cell(terms[column] ?? "") : "" }
            let bucket = state.bucket
            return writer.row([
                writer.cell(bucket.item), term(.name), writer.cell(bucket.label), bucket.night, String(state.capacity),
                term(.limit),
                term(.strategy),
            ])
        }.joined()
    }
}
