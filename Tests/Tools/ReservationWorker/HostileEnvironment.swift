import Foundation
import ReservationsPostgreSQL

/// Connects to PostgreSQL with environment variables that contradict the URL.
enum HostileEnvironment {
    static func run(_ url: String) async throws {
        // No other thread reads the environment yet. The address is on loopback, but the cluster does not listen there.
        for (name, value) in [
            ("PGHOSTADDR", "127.0.0.2"), ("PGOPTIONS", "-c search_path=nowhere -c work_mem=123kB"),
        ] {
            setenv(name, value, 1)
        }
        let client = try PostgreSQLClient(ClientConfiguration(options: try ConnectionOptions(url), schema: "public"))
        do throws(DatabaseError) {
            say(try await client.query("SELECT current_setting('work_mem')")[0, 0] ?? "nothing")
        } catch {
            say("\(error)")
        }
        await client.close()
        setenv("PGHOST", Array(repeating: "127.0.0.1", count: 65).joined(separator: ","), 1)
        sayRefusal(of: "dbname=shop")
        setenv("PGSERVICE", "somebody", 1)
        sayRefusal(of: url)
    }

    private static func sayRefusal(of url: String) {
        do throws(DatabaseError) {
            _ = try ConnectionOptions(url)
        } catch {
            say("\(error.code) \(error)")
        }
    }
}
