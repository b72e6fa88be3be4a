import Reservations

package enum SQLiteVersion {
    /// SQLite before 3.37 cannot read `STRICT` tables, and would report only that the schema is malformed.
    package static func check(_ version: String) throws(StoreError) {
        guard version.split(separator: ".").compactMap({ Int($0) }).lexicographicallyPrecedes([3, 37]) else { return }
        throw StoreError(.misconfigured, "This program is linked with SQLite \(version): install 3.37 or newer.")
    }
}
