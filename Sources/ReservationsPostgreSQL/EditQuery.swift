import Reservations

/// A call of the SQL function `edit_batch`.
struct EditQuery {
    static let text: String = """
        SELECT unnest(outcomes), unnest(answers)
        FROM edit_batch($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19, $20, $21)
        """

    let edits: [EditRequest]
    /// Whether the only edit waits for its holder and its reservation, and so is never left out.
    let waits: Bool

    var parameters: [String?] {
        let changes: [Replacement] = edits.map(\.replacement)
        let lines: [Line] = changes.flatMap(\.lines)
        let lasts: [Int] = changes.reduce(into: []) { $0.append(($0.last ?? 0) + $1.lines.count) }
        let owners: [Int] = zip(1..., changes).flatMap { repeatElement($0, count: $1.requests.count) }
        var parameters: [String?] = [
            "\(changes.first?.isReturn == true)", Statement.array(changes.map(\.id.description)),
            Statement.array(changes.map(\.holder)), Statement.array(changes.map { $0.successor?.description }),
            Statement.array(edits.map { "\($0.isExchange)" }), Statement.array(changes.map(\.actor)),
            Statement.array(changes.map(\.writeOffActor)),
            Statement.array(zip(lasts, changes).map { $0 - $1.lines.count + 1 }),
            Statement.array(lasts),
        ]
        parameters += BucketArrays(lines.map(\.bucket)).parameters
        parameters += [Statement.array(lines.map(\.quantity)), Statement.array(owners)]
        parameters += RequestArrays(changes.flatMap(\.requests)).parameters
        return parameters + [changes.first?.fencingToken?.description, "\(waits)"]
    }

    /// Returns `nil` for each edit that was left out.
    func decisions(in rows: Rows) throws(StoreError) -> [Result<ResolutionOutcome, StoreError>?] {
        guard rows.count == edits.count else { throw .unexpectedResult }
        return try edits.indices.map { (row) throws(StoreError) in
            switch rows[row, 0] {
            case "again": return nil
            case "staleFence":
                let fence: (bucket: Bucket, seen: Int64) = try Answers.staleFence(rows[row, 1])
                return .failure(.staleFence(fence.bucket, seen: fence.seen))
            default: return .success(try Answers.resolution(rows[row, 0], rows[row, 1]))
            }
        }
    }
}
