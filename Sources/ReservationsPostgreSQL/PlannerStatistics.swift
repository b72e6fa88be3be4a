import Reservations

/// The sample values that PostgreSQL keeps of each column, and shows in `pg_stats`.
struct PlannerStatistics {
    let store: PostgreSQLReservationStore
    let timeout: Duration

    /// An application may also build its keys from the id. A short number counts there only if it is not part of a
    /// longer one, because random keys contain it by chance. Under forced row-level security, `pg_stats` hides a
    /// table even from its owner, so that table always counts.
    private static let tablesWithSample: String = """
        SELECT DISTINCT s.tablename
        FROM (VALUES ('reservation', 'holder'), ('ledger', 'actor'), ('request', 'caller'), ('request', 'key')) c(name, attribute),
            LATERAL (
                SELECT * FROM pg_stats x
                WHERE x.schemaname = current_schema() AND x.tablename = c.name::name AND x.attname = c.attribute::name OFFSET 0
            ) s, unnest(s.most_common_vals::text::text[] || s.histogram_bounds::text::text[]) v
        WHERE v = $1 OR c.attribute = 'key' AND strpos(v, $1) > 0 AND (
            length($1) >= 5 OR $1 ~ '[^0-9A-Fa-f-]' OR strpos(\(numbers(in: "v")), \(numbers(in: "$1"))) > 0)
        UNION SELECT name FROM unnest('{reservation,ledger,request}'::name[]) name WHERE row_security_active(name::text)
        """

    /// Puts spaces around the hexadecimal numbers in a text.
    private static func numbers(in text: String) -> String {
        "' ' || regexp_replace(\(text), '[^0-9A-Fa-f]', ' ', 'g') || ' '"
    }

    /// Samples each table again whose statistics may have the id of an erased holder.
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
