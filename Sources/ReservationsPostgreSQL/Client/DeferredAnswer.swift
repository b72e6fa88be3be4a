/// Makes the server send a write's answer after the commit.
///
/// PostgreSQL sends rows before it commits. If they fill the socket of a frozen client, the transaction keeps its locks,
/// and no timeout ends it. So the write saves its rows in a setting of the session, and a further statement takes them
/// out. That needs no second round trip, and a pooler cannot switch sessions in between.
struct DeferredAnswer {
    /// These follow the transaction's statements. `BEGIN` comes so late because an error in the write then needs no
    /// `ROLLBACK`. Unlike a query, `SHOW` needs no snapshot, which would keep old rows from being removed.
    static let commitAndRead: [Statement] = [
        Statement("BEGIN"), Statement("COMMIT"),
        Statement("SHOW reservations.answer"), Statement("RESET reservations.answer"),
    ]

    // Numbers, words and JSON contain no such control characters.
    private static let separator: UInt8 = 31
    private static let null: UInt8 = 30

    let columns: Int

    func saving(_ query: String) -> String {
        let names: [String] = (0..<columns).map { "c\($0)" }
        let list: String = names.map { $0 + "::text" }.joined(separator: ", ")
        return """
            SELECT set_config('reservations.answer', coalesce(string_agg(
                array_to_string(ARRAY[\(list)], chr(\(Self.separator)), chr(\(Self.null))), chr(\(Self.separator))), ''), false) IS NULL
            FROM (\(query) OFFSET 0) t(\(names.joined(separator: ", ")))
            """
    }

    /// Returns the results as they would be if the statement at `index` had sent its rows itself.
    func restore(at index: Int, in results: [Rows]) -> [Rows] {
        let saved: [UInt8] = Array((results.dropLast().last?[0, 0] ?? "").utf8)
        let values: [String?] = saved.split(separator: Self.separator, omittingEmptySubsequences: saved.isEmpty).map {
            $0.first == Self.null ? nil : String(decoding: $0, as: UTF8.self)
        }
        var restored: [Rows] = results.dropLast(Self.commitAndRead.count)
        restored[index] = Rows(columnCount: columns, values: values, affected: values.count / columns)
        return restored
    }
}
