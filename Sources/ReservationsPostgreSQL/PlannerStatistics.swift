import Reservations

/// The sample values that PostgreSQL keeps of each column, and shows in `pg_stats`.
struct PlannerStatistics {
    let store: PostgreSQLReservationStore
    let timeout: Duration

    private static let tablesWithSample: String = """
        SELECT DISTINCT s.tablename FROM pg_stats s
        WHERE s.schemaname = current_schema() AND s.tablename IN ('reservation', 'ledger', 'request')
            AND strpos(array_to_string(s.most_common_vals::text::text[] || s.histogram_bounds::text::text[], ' '), $1) > 0
        """

    /// Samples each table again whose statistics have the id of an erased holder.
    func remove(_ holder: String, replacedBy pseudonym: String) async throws(StoreError) {
        do {
            for table in try await store.read(Self.tablesWithSample, [holder]).map({ $0[0] ?? "" }) {
                try await analyze(table, pseudonym: pseudonym)
            }
        } catch {
            throw StoreError(
                error.code, "The holder is erased, but PostgreSQL's statistics were not renewed: \(error.message)",
                effect: .unknown)
        }
    }

    private func analyze(_ table: String, pseudonym: String) async throws(StoreError) {
        var statements: [Statement] = [Statement("ANALYZE \(table)", isPrepared: false)]
        if table == "request" {
            // The erasure may have emptied this table, and ANALYZE keeps the statistics of an empty one.
            let insert = Statement(
                "INSERT INTO request (caller, key, operation, fingerprint, state) VALUES ($1, '', '', '', 'failed')",
                [pseudonym])
            statements =
                [insert] + statements + [Statement("DELETE FROM request WHERE caller = $1 AND key = ''", [pseudonym])]
        }
        let limits = Statement(
            "SELECT set_config('statement_timeout', $1, true), set_config('lock_timeout', $1, true)",
            [ClientConfiguration.milliseconds(timeout)])
        let all: [Statement] = [limits] + statements
        try await store.mappingErrors { () async throws(DatabaseError) in
            try await store.client.withTransaction(timeout: timeout + .seconds(5)) {
                (transaction) async throws(DatabaseError) in
                _ = try await transaction.run(all)
            }
        }
    }
}
