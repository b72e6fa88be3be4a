/// Records the version of a schema that was restored without data, as tools do when they reset a test database.
///
/// It does nothing unless the schema has all objects of a known version, and all its tables are empty. A restore creates
/// indexes and triggers last, so one that is under way does not qualify.
enum Adoption {
    /// Run it when `schema_version` shows no row.
    static var statement: Statement {
        let versions: [String] = SchemaSource.firstRevisions.map { version, revision in
            "(\(version), \(revision), '{\(SchemaSource.objects(upTo: version).joined(separator: ","))}'::text[])"
        }
        let sql: String = """
            DO $$
            DECLARE
                here CONSTANT oid := (SELECT n.oid FROM pg_namespace n WHERE n.nspname = current_schema());
                tables CONSTANT regclass[] := ARRAY(SELECT c.oid FROM pg_class c
                    WHERE c.relnamespace = here AND c.relname = ANY ('{\(SchemaSource.tables.joined(separator: ","))}'));
                present CONSTANT text[] := ARRAY(
                    SELECT c.relname FROM pg_class c WHERE c.relnamespace = here
                    UNION SELECT t.tgname FROM pg_trigger t WHERE t.tgrelid = ANY (tables)
                    UNION SELECT a.attname FROM pg_attribute a WHERE a.attrelid = ANY (tables)
                    UNION SELECT k.conname FROM pg_constraint k WHERE k.conrelid = ANY (tables));
                known record;
                each_table regclass;
                has_rows boolean;
            BEGIN
                IF EXISTS (SELECT FROM unnest(tables) t WHERE row_security_active(t)) THEN
                    RAISE EXCEPTION 'Row-level security may hide rows of this schema: disable it, or migrate as a role that bypasses it.'
                        USING ERRCODE = 'insufficient_privilege';
                ELSIF to_regprocedure('function_revision()') IS NULL THEN
                    RETURN;
                END IF;
                SELECT * INTO known FROM (VALUES \(versions.joined(separator: ",\n"))) AS v(version, revision, objects)
                WHERE function_revision() BETWEEN v.revision AND \(SchemaSource.revision) ORDER BY v.version DESC LIMIT 1;
                IF NOT FOUND OR NOT known.objects <@ present THEN
                    RETURN;
                END IF;
                FOREACH each_table IN ARRAY tables LOOP
                    -- The lock waits for rows that are being copied in.
                    EXECUTE format('LOCK TABLE %s IN SHARE MODE', each_table);
                    EXECUTE format('SELECT EXISTS (SELECT FROM %s)', each_table) INTO has_rows;
                    IF has_rows THEN
                        RETURN;
                    END IF;
                END LOOP;
                INSERT INTO schema_version
                SELECT v, \(SchemaSource.usableFrom) FROM generate_series(\(SchemaSource.firstVersion), known.version) v;
                -- The migration then installs all functions, so they need no check.
                DROP FUNCTION function_revision();
            END
            $$
            """
        return Statement(sql, isPrepared: false)
    }
}
