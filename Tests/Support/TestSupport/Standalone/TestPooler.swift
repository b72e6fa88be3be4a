import Foundation

/// PgBouncer in transaction mode.
package enum TestPooler {
    /// Runs `body` with the URL of a pooler that has `size` connections to the server at this local port.
    package static func with<Value>(
        size: Int, server: Int, database: String = "postgres", _ body: (String) async throws -> Value
    ) async throws -> Value {
        let supervisor = try ProcessSupervisor(folder: try makeTemporaryDirectory("pooler"))
        defer { supervisor.close() }
        let port = try LoopbackPort.findFree()
        let file = "\(supervisor.folder)/pgbouncer.ini"
        let settings = """
            [databases]
            shop = host=127.0.0.1 port=\(server) dbname=\(database) user=postgres
            [pgbouncer]
            listen_addr = 127.0.0.1
            listen_port = \(port)
            unix_socket_dir =
            auth_type = any
            pool_mode = transaction
            default_pool_size = \(size)
            max_client_conn = 500

            """
        try POSIX.writeFile(settings, to: file)
        let programs = try InstalledProgram.folder(
            of: "pgbouncer", fromPackage: "pgbouncer", otherFolders: ["/usr/sbin"])
        try supervisor.start("\(programs)/pgbouncer", [file] + (getuid() == 0 ? ["-u", "nobody"] : []))
        try await waitUntil("the pooler is ready") {
            (try? POSIX.readFile("\(supervisor.folder)/log"))?.contains("process up") == true
        }
        return try await body("postgresql://postgres@127.0.0.1:\(port)/shop")
    }
}
