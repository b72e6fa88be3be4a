import PostgreSQLSupport
import TestSupport
import Testing

@testable import ReservationsPostgreSQL

@Suite("Connection options", .timeLimit(.minutes(5)))
struct ConnectionOptionsTests {
    private func keywords(_ url: String, _ resolved: [String: [String]] = [:]) throws -> [String: String] {
        let options = try ConnectionOptions(url)
        let servers = options.servers(resolved: resolved.isEmpty ? ["h": ["10.0.0.1"]] : resolved)
        let all = servers.map { Dictionary(options.connectKeywords(for: $0)) { _, _ in "twice" } }
        var found = try #require(all.first)
        for list in ["host", "hostaddr", "port"] { found[list] = all.compactMap { $0[list] }.joined(separator: ",") }
        return found
    }

    @Test("Each host name is passed to libpq with all its addresses, so that libpq resolves nothing itself")
    func addresses() throws {
        let url = "postgresql://a:b@one,two:7/shop?sslmode=verify-full"
        #expect(try ConnectionOptions(url).namesToResolve == ["one", "two"])
        let found = try keywords(url, ["one": ["10.0.0.1", "::1"], "two": ["10.0.0.2"]])
        #expect(found["host"] == "one,one,two")
        #expect(found["hostaddr"] == "10.0.0.1,::1,10.0.0.2")
        #expect(found["port"] == ",,7")
        #expect(found["sslmode"] == "verify-full")
        #expect(found["dbname"] == "shop")
        #expect(found["password"] == "b")
        #expect(found["gssencmode"] == "disable")
        #expect(found["target_session_attrs"] == "read-write")
        #expect(try keywords("postgresql://h/d?target_session_attrs=any")["target_session_attrs"] == "any")
    }

    @Test(
        "A newer security option is passed to libpq, or the error says that it needs a newer libpq",
        arguments: [("require_auth", "scram-sha-256"), ("sslcertmode", "require"), ("sslnegotiation", "direct")])
    func newerKeywords(keyword: String, value: String) {
        for url in ["postgresql://h/d?\(keyword)=\(value)", "host=h \(keyword)=\(value)"] {
            do {
                let found = try keywords(url)
                #expect(found[keyword] == value)
            } catch {
                #expect("\(error)".contains("`\(keyword)`, which needs libpq"))
            }
        }
    }

    @Test("The address list can start at any address, and each keeps its host name and port", arguments: 0..<3)
    func firstAddress(first: Int) throws {
        let options = try ConnectionOptions("postgresql://one:5,two:7/shop")
        let resolved = ["one": ["10.0.0.1", "::1"], "two": ["10.0.0.2"]]
        let servers = options.servers(resolved: resolved, startingAt: options.servers(resolved: resolved)[first])
        let expected = ["one:5 (10.0.0.1)", "one:5 (::1)", "two:7 (10.0.0.2)"]
        #expect(servers.map(\.description) == Array(expected[first...] + expected[..<first]))
    }

    @Test("With `prefer-standby`, each server is first tried as a standby")
    func preferStandby() throws {
        let options = try ConnectionOptions("hostaddr=10.0.0.1,10.0.0.2 port=5 target_session_attrs=prefer-standby")
        let tries = options.servers(resolved: [:]).map { server in
            [server.location] + options.connectKeywords(for: server).filter { $0.0 == "target_session_attrs" }.map(\.1)
        }
        #expect(
            tries == [
                ["10.0.0.1:5", "standby"], ["10.0.0.2:5", "standby"], ["10.0.0.1:5", "any"], ["10.0.0.2:5", "any"],
            ])
    }

    @Test("Unix sockets and explicit addresses need no name resolution")
    func noNames() throws {
        #expect(try ConnectionOptions("host=/run/pg dbname=a").namesToResolve.isEmpty)
        #expect(try ConnectionOptions("hostaddr=10.0.0.1 host=name").namesToResolve.isEmpty)
        let found = try keywords("hostaddr=10.0.0.1,10.0.0.2 host=name port=5")
        #expect(found["host"] == "name,name")
        #expect(found["hostaddr"] == "10.0.0.1,10.0.0.2")
    }

    @Test(
        "Options that the client sets itself, or that could override its settings, are refused",
        arguments: ["service", "replication", "client_encoding"])
    func forbidden(keyword: String) {
        let error = #expect(throws: DatabaseError.self) { try ConnectionOptions("postgresql://h/d?\(keyword)=1") }
        #expect(error?.code == .invalidURL)
        #expect(error?.message.contains(keyword) == true)
    }

    @Test(
        "An invalid URL is refused, and the error does not quote its password",
        arguments: [
            "postgresql://s3cret@h:99999/d", "postgresql://s3cret@h:http/d", "postgresql://[s3cret", "s3cret",
            "host=a,b,c port=1,2 password=s3cret", "postgresql://h/d?sslmod=s3cret", "postgresql://s3cret@h/\0d",
            "postgresql://me:half@s3cret@h/d", "postgresql://me:half@@s3cret@h/d",
        ])
    func nonsense(url: String) {
        let error = #expect(throws: DatabaseError.self) { try ConnectionOptions(url) }
        #expect(error?.code == .invalidURL)
        #expect(error?.message.contains("s3cret") == false)
    }

    @Test(
        "A URL may have 64 hosts, and no more",
        arguments: ["postgresql://LIST/d", "postgresql:///d?host=LIST", "host=LIST", "hostaddr=LIST"])
    func hostLimit(form: String) throws {
        let url = { (count: Int) in
            form.replacing("LIST", with: Array(repeating: "127.0.0.1", count: count).joined(separator: ","))
        }
        #expect(try ConnectionOptions(url(64)).hosts.count == 64)
        for count in [65, 1_500] {
            let error = #expect(throws: DatabaseError.self) { try ConnectionOptions(url(count)) }
            #expect(error?.code == .invalidURL)
            #expect(error?.message == "The database URL has \(count) hosts: name at most 64.")
        }
    }

    @Test("Printed or dumped options and configurations show the server but no credentials")
    func redaction() throws {
        let options = try ConnectionOptions("postgresql://clerk:s3cret@db.internal/d?sslpassword=s3cret")
        let client = ClientConfiguration(options: options, schema: "shop")
        var dumped = ""
        dump(client, to: &dumped)
        for shown in ["\(options)", String(reflecting: options), "\(client)", String(reflecting: client), dumped] {
            #expect(shown.contains("db.internal"))
            #expect(!shown.contains("s3cret") && !shown.contains("clerk"), "\(shown)")
        }
    }

    @Test("Options that libpq could take from the environment are set explicitly")
    func explicit() throws {
        let found = try keywords("host=/run/pg dbname=a")
        #expect(["hostaddr", "options", "replication"].map { found[$0] } == ["", "", ""])
        #expect(found["port"]?.isEmpty == false)
    }

    @Test("Environment variables do not override the URL, and PGSERVICE and too many hosts in PGHOST are refused")
    func environment() async throws {
        let cluster = try await PostgreSQLTestCluster.shared.value
        let worker = try WorkerProcess(["hostile-environment", cluster.socketURL])
        let lines = await worker.lines.reduce(into: [] as [String]) { $0.append($1) }
        #expect(lines.first == "4MB")
        #expect(lines.contains("invalidURL PGHOST has 65 hosts: name at most 64."), "\(lines)")
        #expect(lines.last?.hasPrefix("invalidURL The environment sets PGSERVICE") == true)
    }

    @Test("`location` contains neither the user nor the password")
    func location() throws {
        #expect(try ConnectionOptions("postgresql://me:s3cret@db:7/shop").location == "db:7")
    }

    @Test("The SQLSTATE is extracted from libpq's error text in any language")
    func serverError() {
        let text = """
            connection to server at "127.0.0.1", port 5 failed: FATAL:  28P01: password authentication failed for user "a"
            LOCATION:  auth_failed, auth.c:329
            """
        #expect(LibPQ.serverError(in: text)?.state == "28P01")
        #expect(LibPQ.serverError(in: "failed: FATALE:  3D000: a\n")?.message == "a")
        #expect(LibPQ.serverError(in: "could not connect: Connection refused\n\tIs it running?") == nil)
        #expect(LibPQ.serverError(in: ":  12345:") == nil)
    }

    @Test("A typical provider's URL works, and does not override the store's own settings")
    func providers() async throws {
        let url = try await PostgreSQLTestCluster.shared.value.url
        let query = "connect_timeout=50&options=-c%20work_mem%3D7MB%20-c%20search_path%3Dpublic"
        try await withStore(url: url + (url.contains("?") ? "&" : "?") + query) { store in
            let rows = try await store.client.query("SELECT current_setting('work_mem'), current_schema()")
            #expect(rows[0, 0] == "7MB" && rows[0, 1] != "public")
        }
    }

    @Test(
        "The error for an unsupported or invalid URL parameter says what is wrong",
        arguments: [("pgbouncer=true", "pgbouncer="), ("connect_timeout=soon", "whole number")])
    func advice(query: String, words: String) {
        let error = #expect(throws: DatabaseError.self) { try ConnectionOptions("postgresql://127.0.0.1:1/d?\(query)") }
        #expect(error?.message.contains(words) == true)
    }
}
