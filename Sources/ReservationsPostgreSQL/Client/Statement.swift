/// One SQL command and its parameters, which are always bound and never part of the text.
package struct Statement: Sendable {
    /// The SQL text, with `$1`, `$2`... for the parameters. Never interpolate values into it.
    package let sql: String
    /// In text form; `nil` is `NULL`.
    package let parameters: [String?]
    /// Whether the connection keeps the text prepared for the next time.
    package let isPrepared: Bool
    /// Whether the statement cannot share a transaction, not even with the settings that are applied behind a pooler.
    private(set) var isStandalone = false
    private(set) var deferredAnswer: DeferredAnswer?

    package init(_ sql: String, _ parameters: [String?] = [], isPrepared: Bool = true) {
        self.sql = sql
        self.parameters = parameters
        self.isPrepared = isPrepared
    }

    init(standalone sql: String) {
        self.init(sql, isPrepared: false)
        isStandalone = true
    }

    /// A write whose answer, which has so many columns, may be large. With `nil`, this is an ordinary statement.
    init(_ sql: String, _ parameters: [String?], deferringColumns columns: Int?) {
        let answer: DeferredAnswer? = columns.map(DeferredAnswer.init)
        self.init(answer?.saving(sql) ?? sql, parameters)
        deferredAnswer = answer
    }

    /// Whether a parameter contains a zero byte, at which libpq would truncate it.
    var holdsZeroByte: Bool {
        parameters.contains { $0?.utf8.contains(0) == true }
    }

    /// A one-dimensional array, as PostgreSQL reads it.
    package static func array(_ elements: [String?]) -> String {
        // This works on bytes for speed, because it encodes whole batches.
        var bytes: [UInt8] = []
        bytes.reserveCapacity(elements.reduce(2) { $0 + ($1?.utf8.count ?? 2) + 3 })
        bytes.append(UInt8(ascii: "{"))
        for (index, element) in elements.enumerated() {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            guard let element else {
                bytes += "NULL".utf8
                continue
            }
            bytes.append(UInt8(ascii: "\""))
            for byte in element.utf8 {
                if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") { bytes.append(UInt8(ascii: "\\")) }
                bytes.append(byte)
            }
            bytes.append(UInt8(ascii: "\""))
        }
        bytes.append(UInt8(ascii: "}"))
        return String(decoding: bytes, as: UTF8.self)
    }

    package static func array(_ elements: [Int]) -> String {
        "{\(elements.map { "\($0)" }.joined(separator: ","))}"
    }

    /// An array of integers in which `nil` becomes `NULL`.
    package static func array(_ elements: [Int64?]) -> String {
        "{\(elements.map { $0.map { "\($0)" } ?? "NULL" }.joined(separator: ","))}"
    }
}

/// The result of one statement.
package struct Rows: Sendable, Hashable {
    package let columnCount: Int
    /// Row by row; `nil` is `NULL`.
    package let values: [String?]
    /// How many rows were changed or read, as far as the command tells.
    package let affected: Int
    /// Whether the statement rolled back a transaction, which `COMMIT` also does after an error.
    package var isRollback = false
    var isCommit: Bool = false

    package init(columnCount: Int, values: [String?], affected: Int) {
        self.columnCount = columnCount
        self.values = values
        self.affected = affected
    }

    package var count: Int { columnCount == 0 ? 0 : values.count / columnCount }

    package subscript(row: Int) -> ArraySlice<String?> {
        values[(row * columnCount)..<((row + 1) * columnCount)]
    }

    package func map<Element, Failure>(_ element: ([String?]) throws(Failure) -> Element) throws(Failure) -> [Element] {
        try (0..<count).map { (row) throws(Failure) in try element(Array(self[row])) }
    }

    /// `nil` for `NULL`, and where there is no such row or column.
    package subscript(row: Int, column: Int) -> String? {
        guard row >= 0, row < count, column >= 0, column < columnCount else { return nil }
        return values[row * columnCount + column]
    }
}
