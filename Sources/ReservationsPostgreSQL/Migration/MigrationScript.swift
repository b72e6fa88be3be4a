/// What ``Migration`` does, as one statement for other migration tools.
struct MigrationScript {
    let schema: String

    var text: String {
        let body = body
        return """
            -- Brings the reservations' schema to version \(SchemaSource.latestVersion), revision \(SchemaSource.revision). Run it alone in its transaction, as the schema's owner.
            -- It is idempotent. If it fails with a lock timeout, it has changed nothing, and you can run it again.
            DO \(Self.literal(body, tag: "migration"));

            """
    }

    private var body: String {
        let quoted = ClientConfiguration.quoted(schema)
        let parts = SchemaSource.parts.map { part in
            let statements = Self.execute(part.statements)
            return part.version.map { "IF installed < \($0) THEN\n\(statements)\nEND IF;" } ?? statements
        }
        let shortTimeout =
            "PERFORM set_config('lock_timeout', '\(ClientConfiguration.milliseconds(Migration.lockTimeout))', true);"
        let locks = (SchemaSource.firstVersion..<SchemaSource.latestVersion).compactMap { version -> String? in
            let tables = SchemaSource.alteredTables(after: version).joined(separator: ", ")
            guard !tables.isEmpty else { return nil }
            return """
                IF installed = \(version) THEN
                    PERFORM set_config('lock_timeout', \(Migration.outlastsAutovacuum), true);
                    LOCK TABLE \(tables) IN SHARE UPDATE EXCLUSIVE MODE;
                    \(shortTimeout)
                    LOCK TABLE \(tables);
                END IF;
                """
        }
        let indexes = SearchIndexes.all.map { "IF to_regclass('\($0.name)') IS NULL THEN \($0.creation); END IF;" }
        return """

            DECLARE
                target CONSTANT text := \(Self.literal(schema));
                names CONSTANT text[] := '{search_path, lock_timeout, standard_conforming_strings}';
                saved CONSTANT text[] := ARRAY(SELECT current_setting(n) FROM unnest(names) n);
                installed int;
                usable int;
                revision int := 0;
            BEGIN
            IF \(SchemaProblem.isServerOld) THEN
                \(Self.raise(SchemaProblem.oldServer(version: "%"))), current_setting('server_version');
            END IF;
            PERFORM set_config('search_path', quote_ident(target) || ', pg_temp', true), set_config('lock_timeout', '0', true),
                set_config('standard_conforming_strings', 'on', true);
            PERFORM pg_advisory_xact_lock(hashtextextended(target, 5090));
            \(shortTimeout)
            IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = target) THEN
                EXECUTE format('CREATE SCHEMA %I', target);
            END IF;
            IF to_regclass(quote_ident(target) || '.schema_version') IS NULL THEN
                EXECUTE format('CREATE TABLE %I.schema_version \(SchemaSource.versionColumns)', target);
            ELSIF NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = to_regclass('schema_version') AND attname = 'usable_from') THEN
                \(Self.raise(SchemaProblem.unrecordedTables));
            ELSIF NOT EXISTS (SELECT FROM schema_version) THEN
                \(Self.execute([Adoption.statement]))
            END IF;
            SELECT v.version, v.usable_from INTO installed, usable FROM schema_version v ORDER BY v.version DESC LIMIT 1;
            installed := coalesce(installed, 0);
            IF installed = 0 AND current_setting('server_encoding') <> 'UTF8' THEN
                \(Self.raise(SchemaProblem.encoding("%"))), current_setting('server_encoding');
            ELSIF installed BETWEEN 1 AND \(SchemaSource.firstVersion - 1) THEN
                \(Self.raise(SchemaProblem.draft(version: "%", schema: "%"))), installed, \(Self.literal(quoted));
            ELSIF usable > \(SchemaSource.latestVersion) THEN
                \(Self.raise(SchemaProblem.newer(version: "%"))), installed;
            -- The step after the first copies rows, of which an older snapshot could miss some.
            ELSIF installed = \(SchemaSource.firstVersion) AND current_setting('transaction_isolation') <> 'read committed' THEN
                \(Self.raise("Run this script with the isolation level READ COMMITTED."));
            END IF;
            IF installed > 0 AND to_regprocedure('function_revision()') IS NOT NULL THEN
                revision := function_revision();
            END IF;
            IF installed <= \(SchemaSource.latestVersion) AND revision < \(SchemaSource.revision) THEN
            \((locks + parts + indexes).joined(separator: "\n"))
            END IF;
            PERFORM set_config(s.name, s.value, true) FROM unnest(names, saved) AS s(name, value);
            EXCEPTION WHEN duplicate_table OR duplicate_object THEN
                \(Self.raise(SchemaProblem.unrecordedTables)) USING DETAIL = SQLERRM;
            END

            """
    }

    /// Wraps the statements in `EXECUTE`, so that the script's variables cannot clash with column names.
    private static func execute(_ statements: [Statement]) -> String {
        statements.map { "EXECUTE \(literal("\n\($0.sql)\n", tag: "step"));" }.joined(separator: "\n")
    }

    private static func raise(_ message: String) -> String { "RAISE EXCEPTION \(literal(message))" }

    /// Puts the text in dollar quotes, which no server setting affects.
    private static func literal(_ text: String, tag: String = "text") -> String {
        var tag = tag
        // Search without the tag's final dollar sign, because the closing quote supplies one after the text.
        while Array(text.utf8).contains(Array("$\(tag)".utf8)) { tag += "x" }
        return "$\(tag)$\(text)$\(tag)$"
    }
}
