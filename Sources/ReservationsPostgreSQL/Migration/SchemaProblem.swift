/// The messages that say why a schema cannot be used or migrated. `migrate()` and the printed script share them.
enum SchemaProblem {
    /// On an older server, the functions can be installed, but every confirmation fails.
    static let isServerOld: String = "current_setting('server_version_num')::int < 140000"

    static func oldServer(version: String) -> String {
        "The server is PostgreSQL \(version), but reservations need PostgreSQL 14 or newer: upgrade the server."
    }

    static func encoding(_ name: String) -> String {
        "The database has the encoding \(name), but reservations need UTF8: create a database with "
            + "CREATE DATABASE shop ENCODING 'UTF8' TEMPLATE template0."
    }

    static func draft(version: String, schema: String) -> String {
        "The schema has version \(version), which is not supported and accepts invalid data: save what "
            + "you need from it, drop it with DROP SCHEMA \(schema) CASCADE, and migrate again."
    }

    static func newer(version: String) -> String {
        "The schema has version \(version), but this program supports only up to \(SchemaSource.latestVersion): install a newer "
            + "version of the program."
    }

    static func notOwner(schema: String) -> String {
        "The schema \(schema) is older than this program, and this user may not replace its functions. Their owner must "
            + "migrate it once, with `migrate()` or `reservation-service migrate`."
    }

    static func rowSecurity(on tables: String) -> String {
        "Row-level security hides rows of \(tables) from this role: disable it there, or give this role a policy "
            + "FOR ALL USING (true) on each table, or the attribute BYPASSRLS."
    }

    static let unrecordedTables: String =
        "The schema has tables that its table schema_version does not account for. If a restore is under way, wait for it. "
        + "After a dump without data, run `reservation-service migrate` or its script, which adopt a complete schema of "
        + "0.2.0 or later with empty tables. Otherwise restore the rows of schema_version. If the tables are your own, "
        + "rename them, or give the store a schema of its own."
}
