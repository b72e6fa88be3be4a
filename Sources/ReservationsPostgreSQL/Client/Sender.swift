import CLibPQ

/// Sends the batches of one connection, and keeps track of its prepared statements and settings.
struct Sender {
    /// The settings that each transaction applies behind a pooler, which may assign it a different session. It is `nil`
    /// on a direct connection.
    var localSettings: Statement?
    /// The names of the prepared statements, by their SQL text.
    var prepared: [String: String] = [:]
    private var lastName = 0

    /// SQL texts are constants, so only code that interpolates values into them can reach this limit.
    private static let maximumPrepared = 256
    /// Must come before the transaction's first query, and ends with the transaction.
    private static let isolation = Statement("SET transaction_isolation = 'read committed'")

    /// - Returns: the steps that will be answered; `nil` when the connection broke.
    mutating func send(_ statements: [Statement], on connection: OpaquePointer) -> [BatchProgress.Step]? {
        var steps: [BatchProgress.Step] = []
        var rest = statements[...]
        if let localSettings, PQtransactionStatus(connection) == PQTRANS_IDLE, rest.first?.isStandalone != true {
            let begin = rest.first?.sql.hasPrefix("BEGIN ISOLATION") == true ? rest.popFirst() : nil
            guard LibPQ.send(begin ?? Self.isolation, on: connection), LibPQ.send(localSettings, on: connection) else {
                return nil
            }
            steps = [begin == nil ? .configure : .execute, .configure]
        }
        guard rest.allSatisfy({ send($0, on: connection, &steps) }), PQpipelineSync(connection) == 1 else { return nil }
        return steps + [.synchronize]
    }

    /// Prepares the statement in the same pipeline if it is new to this connection, which costs no extra round trip.
    private mutating func send(
        _ statement: Statement, on connection: OpaquePointer, _ steps: inout [BatchProgress.Step]
    ) -> Bool {
        if let name = prepared[statement.sql] ?? BatchProgress.name(of: statement.sql, preparedIn: steps) {
            steps.append(.execute)
            return LibPQ.send(statement, prepared: name, on: connection)
        }
        guard statement.isPrepared, localSettings == nil, lastName < Self.maximumPrepared else {
            steps.append(.execute)
            return LibPQ.send(statement, on: connection)
        }
        // Use a new name each time, because preparing a statement may fail and be tried again.
        lastName += 1
        let name = "s\(lastName)"
        steps += [.prepare(sql: statement.sql, name: name), .execute]
        return LibPQ.prepare(statement.sql, as: name, on: connection)
            && LibPQ.send(statement, prepared: name, on: connection)
    }
}
