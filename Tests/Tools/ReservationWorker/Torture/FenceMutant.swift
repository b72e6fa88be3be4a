import ReservationsPostgreSQL
import TestSupport

/// Changes the schema so that rows still record the token but no longer check it. The torture must detect that.
enum FenceMutant {
    static func apply(to store: PostgreSQLReservationStore) async throws {
        let rows = try await store.client.query(
            """
            SELECT pg_get_functiondef(p.oid) FROM pg_proc p
            WHERE p.pronamespace = current_schema()::regnamespace AND p.prosrc LIKE '%fence%p_token%'
            """)
        var changed = 0
        for row in 0..<rows.count {
            let definition = rows[row, 0] ?? ""
            // `greatest` keeps the trigger from seeing a fence decrease.
            let blind = definition.replacing("b.fence <= p_token", with: "true")
                .replacing("b.fence > p_token", with: "false")
                .replacing("fence = p_token", with: "fence = greatest(b.fence, p_token)")
            guard blind != definition else { continue }
            _ = try await store.client.run([Statement(blind, isPrepared: false)], mayCommit: true)
            changed += 1
        }
        guard changed > 0 else { throw TestSupportError("There is no fence to take away.") }
    }

    /// Makes edits ignore a greater token.
    static func applyToEdits(of store: PostgreSQLReservationStore) async throws {
        try await replace("p_token IS NOT NULL", with: "false", in: "edit_refusal", store)
        try await replace("locked.fences[bucket] > p_token", with: "false", in: "admit_edits", store)
        try await replace("fence = p_token", with: "fence = greatest(b.fence, p_token)", in: "count_edits", store)
    }

    /// Makes a waiting line ignore a batch's token and starting position.
    static func applyToLine(of store: PostgreSQLReservationStore) async throws {
        try await replace("AND q.token = p_token AND q.position = p_from", with: "", in: "decide", store)
    }

    private static func replace(
        _ code: String, with other: String, in function: String, _ store: PostgreSQLReservationStore
    )
        async throws
    {
        let definition = try await store.client.query("SELECT pg_get_functiondef($1::regproc)", [function])[0, 0] ?? ""
        guard definition.contains(code) else { throw TestSupportError("\(function) has no fence to take away.") }
        _ = try await store.client.run(
            [Statement(definition.replacing(code, with: other), isPrepared: false)], mayCommit: true)
    }
}
