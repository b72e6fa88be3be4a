/// Why a schema cannot be used or migrated, in the words of both `migrate()` and the printed script.
enum SchemaProblem {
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

    static let unrecordedTables: String =
        "The schema has tables that its table schema_version does not account for. If you have restored a dump without data, "
        + "also restore the rows of schema_version, or drop the schema and migrate again. If the tables are your own, rename "
        + "them, or give the store a schema of its own."
}
