import Foundation
import PostgreSQLSupport
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("Servers and databases that do not suit the store", .timeLimit(.minutes(5)))
struct UnfitServerTests {
    /// Only one version of PostgreSQL is installed, so this replaces the function that tells the version.
    @Test("PostgreSQL 13 is refused by a migration, a check and the script, before anything is installed")
    func oldServer() async throws {
        try await PostgreSQLTestCluster.with { cluster in
            try await withClient(url: cluster.url) { admin in
                _ = try await admin.query("ALTER FUNCTION pg_catalog.current_setting(text) RENAME TO real_setting")
                _ = try await admin.query(
                    "CREATE FUNCTION pg_catalog.current_setting(text) RETURNS text LANGUAGE sql RETURN CASE $1 "
                        + "WHEN 'server_version_num' THEN '130016' WHEN 'server_version' THEN '13.16' ELSE real_setting($1) END"
                )
                let store = try PostgreSQLReservationStore(url: cluster.url)
                let errors: [(any Error)?] = [
                    await #expect(throws: StoreError.self) { try await store.migrate() },
                    await #expect(throws: StoreError.self) { try await store.verifySchema() },
                    await #expect(throws: DatabaseError.self) {
                        try await admin.query(PostgreSQLReservationStore.migrationScript())
                    },
                ]
                await store.close()
                #expect(errors.allSatisfy { "\($0 as Any)".contains(/PostgreSQL 13.16.*14 or newer/) }, "\(errors)")
                #expect(try await admin.query("SELECT to_regnamespace('reservations')")[0, 0] == nil)
            }
        }
    }

    @Test("A store that may read from a standby is sent to the primary for the feed")
    func standby() async throws {
        var options = PostgreSQLTestCluster.Options()
        options.isDurable = true
        options.configuration = ["wal_level = replica", "hot_standby = on"]
        try await PostgreSQLTestCluster.with(options) { cluster in
            let store = try PostgreSQLReservationStore(url: cluster.url)
            try await store.migrate()
            await store.close()
            try cluster.terminate()
            try "".write(toFile: "\(cluster.folder)/data/standby.signal", atomically: false, encoding: .utf8)
            try cluster.restart()
            let standby = try PostgreSQLReservationStore(url: cluster.url + "?target_session_attrs=any")
            let error = await #expect(throws: ReservationError.self) {
                try await ReservationService(store: standby).feed.page()
            }
            await standby.close()
            #expect(error?.message.contains("read the feed from the primary") == true, "\(error as Any)")
        }
    }
}
