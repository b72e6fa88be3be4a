import Reactor
import TestSupport
import Testing

@testable import Hiredis

#if TLS
    @Suite("TLS connections to servers discovered through Sentinel or Cluster", .timeLimit(.minutes(5)))
    struct TLSTopologyTests {
        private func options(names: String, _ configuration: [String] = []) -> RedisTestServer.Options {
            var options = RedisTestServer.Options()
            options.tls = RedisTestServer.TLS()
            options.tls?.names = names
            options.configuration = configuration
            return options
        }

        /// Sends a `SET` and returns its reply or error.
        private func write(to url: String) async throws -> Result<RedisValue, RedisError> {
            let reactor = try Reactor(name: "test")
            let router = try RedisRouter(
                url: RedisURL(url), configuration: testConfiguration(), preamble: .none, reactor: reactor)
            let replies = await router.pipeline([RedisCommand("SET", "a", "1")], key: "a", timeout: .seconds(20))
            await router.close(timeout: .zero)
            await reactor.stopAndWait()
            return replies[0]
        }

        @Test("A master's certificate must match the address that the Sentinel reports", arguments: [true, false])
        func sentinel(isValid: Bool) async throws {
            try await RedisTestServer.with(options(names: isValid ? "IP:127.0.0.1" : "DNS:localhost")) { master in
                var options = options(names: "DNS:localhost", ["sentinel monitor locks 127.0.0.1 \(master.tlsPort) 9"])
                options.isSentinel = true
                try await RedisTestServer.with(options) { sentinel in
                    let authorities = "\(master.folder)/both.crt"
                    try writeText(readText(master.authority) + readText(sentinel.authority), to: authorities)
                    let url = "rediss+sentinel://localhost:\(sentinel.tlsPort)/locks?cacert=\(authorities)"
                    let reply = "\(try await write(to: url))"
                    #expect(try master.command("EXISTS", "a") == (isValid ? "1" : "0"), "\(reply)")
                    #expect(isValid || reply.contains("certificate"), "\(reply)")
                }
            }
        }

        @Test(
            "a shard at an IP address needs a certificate for that address or for a host in the URL",
            arguments: [true, false])
        func cluster(hasAddress: Bool) async throws {
            let configuration = [
                "cluster-enabled yes", "tls-cluster yes", "cluster-announce-ip 127.0.0.1",
                "cluster-port \(try LoopbackPort.findFree())",
            ]
            let names = hasAddress ? "DNS:localhost,IP:127.0.0.1" : "DNS:localhost"
            try await RedisTestServer.with(options(names: names, configuration)) { master in
                try master.command("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
                try await waitUntil("it serves") { try master.command("CLUSTER", "INFO").contains("cluster_state:ok") }
                let url = "rediss+cluster://localhost:\(master.tlsPort)?cacert=\(master.authority)"
                let reply = "\(try await write(to: url))"
                #expect(try master.command("EXISTS", "a") == "1", "\(reply)")
            }
        }
    }
#endif
