import TestSupport
import Testing

@testable import Hiredis

#if TLS
    @Suite("Encrypted connections", .timeLimit(.minutes(5)))
    struct TLSTests {
        private func withServer(
            _ change: (inout RedisTestServer.TLS) -> Void = { _ in }, _ body: (RedisTestServer) async throws -> Void
        ) async throws {
            var options = RedisTestServer.Options()
            var tls = RedisTestServer.TLS()
            change(&tls)
            options.tls = tls
            try await RedisTestServer.with(options, body)
        }

        private func refusal(of url: String) async throws -> RedisError? {
            try await withClient(url) { await $0.failure(of: "PING") }
        }

        @Test(
            "The server's certificate is accepted for both its host name and its IP address",
            arguments: ["localhost", "127.0.0.1"])
        func hosts(_ host: String) async throws {
            try await withServer { server in
                try await withClient(server.tlsURL(host: host)) { client in
                    let reply = try await client.command("PING")
                    #expect(reply == .status("PONG"))
                }
            }
        }

        @Test("The TLS query parameters of other clients also enable encryption")
        func spellings() async throws {
            try await withServer { server in
                let query = "ssl=True&ssl_cert_reqs=CERT_REQUIRED&ssl_ca_certs=\(server.authority)&db=1"
                try await withClient("redis://127.0.0.1:\(server.tlsPort)?\(query)") { client in
                    let reply = try await client.command("PING")
                    #expect(reply == .status("PONG"))
                }
            }
        }

        @Test("A certificate from an unknown authority is refused, and the error suggests `?cacert=`")
        func privateAuthority() async throws {
            try await withServer { server in
                let error = try await refusal(of: "rediss://127.0.0.1:\(server.tlsPort)")
                #expect(error?.message.contains("?cacert=") == true, "\(error?.message ?? "accepted")")
            }
        }

        @Test("A trailing dot in the host name is ignored when the certificate is checked")
        func fullName() async throws {
            try await withServer { server in
                try await withClient(server.tlsURL(host: "localhost."), lookup: { _ in .success(["127.0.0.1"]) }) {
                    client in
                    let reply = try await client.command("PING")
                    #expect(reply == .status("PONG"))
                }
            }
        }

        @Test("Large concurrent commands and replies pass over TLS, and each task gets its own reply")
        func much() async throws {
            try await withServer { server in
                try await withClient(server.tlsURL()) { client in
                    try await withThrowingTaskGroup(of: Bool.self) { group in
                        for task in 0..<100 {
                            group.addTask {
                                // Each text exceeds a TLS record, and together they exceed the socket's buffer.
                                let text = String(repeating: "\(task) ", count: 20_000)
                                return try await client.command("ECHO", text).string == text
                            }
                        }
                        for try await isRight in group { #expect(isRight) }
                    }
                    #expect(await client.generation == 1)
                }
            }
        }

        @Test("An oversized reply over TLS fails its command, and the next command succeeds")
        func refusedReply() async throws {
            try await withServer { server in
                try await withClient(server.tlsURL()) { client in
                    _ = try await client.run(
                        RedisCommand(
                            arguments: (["RPUSH", "long"] + Array(repeating: "x", count: 2_000)).map { Array($0.utf8) })
                    )
                    #expect(await client.failure(of: "LRANGE", "long", "0", "-1")?.code == .replyTooLarge)
                    #expect(try await client.command("LLEN", "long") == .integer(2_000))
                }
            }
        }

        @Test("A lost TLS connection is replaced")
        func restart() async throws {
            try await withServer { server in
                try await withClient(server.tlsURL()) { client in
                    #expect(try await client.command("PING") == .status("PONG"))
                    try await RedisTestServer.blocking { [server] in try server.restart() }
                    await client.waitForHealth { !$0.isReady }
                    #expect(try await client.command("PING") == .status("PONG"))
                    #expect(await client.generation == 2)
                }
            }
        }

        @Test("An untrusted certificate and a certificate for another host are both refused")
        func impostors() async throws {
            try await withServer { server in
                let unknown = try await refusal(of: server.tlsURL(""))
                #expect(unknown?.code == .refused)
                #expect(
                    unknown?.message.contains("certificate is not accepted") == true,
                    "\(unknown?.message ?? "accepted")")
            }
            try await withServer {
                $0.names = "DNS:elsewhere.example"
            } _: { server in
                let other = try await refusal(of: server.tlsURL())
                #expect(other?.code == .refused)
                #expect(other?.message.contains("hostname mismatch") == true, "\(other?.message ?? "accepted")")
                #expect(other?.isPermanent == true)
            }
        }

        @Test("A server that requires a client certificate accepts the one in the URL and refuses a client without one")
        func clientCertificate() async throws {
            try await withServer {
                $0.asksForCertificate = true
            } _: { server in
                // The `cacert` file may also contain the server's own certificate.
                let known = "cacert=\(server.certificate)&cert=\(server.certificate)&key=\(server.certificateKey)"
                try await withClient(server.tlsURL(known)) { client in
                    let reply = try await client.command("PING")
                    #expect(reply == .status("PONG"))
                }
                let error = try await refusal(of: server.tlsURL())
                #expect(error?.code == .refused)
                #expect(error?.message.contains("certificate required") == true, "\(error?.message ?? "accepted")")
            }
        }

        @Test("A server that does not speak TLS is refused and is sent only the TLS handshake")
        func noTLS() async throws {
            let heard = Record<UInt8>()
            try await FakePeer.with { peer in
                heard.append(try peer.readChunk()[0])
                try peer.send("-ERR what is this?\r\n")
                try peer.hang()
            } _: { peer in
                let error = try await refusal(of: "rediss://127.0.0.1:\(peer.port)")
                #expect(error?.code == .refused)
                #expect(error?.message.contains("No TLS") == true, "\(error?.message ?? "accepted")")
            }
            // The type of a handshake record (RFC 8446, section 5.1).
            #expect(heard.elements.allSatisfy { $0 == 22 } && !heard.elements.isEmpty)
        }

        @Test("The client backs off and reports the reason if the server closes during the TLS handshake")
        func earlyEnd() async throws {
            try await FakePeer.with { peer in
                _ = try peer.readChunk()
            } _: { peer in
                try await withClient("rediss://127.0.0.1:\(peer.port)") { client in
                    async let _ = client.failure(of: "PING")
                    let health = await client.waitForHealth { $0.isBackingOff }
                    #expect(
                        health?.reason?.message.contains("during the TLS handshake") == true,
                        "\(String(describing: health))")
                }
            }
        }

        /// An alert has a level and a number (RFC 8446, section 6): 80 is an internal error, 70 a wrong version.
        @Test(
            "The client retries after a TLS internal-error alert, but not after a protocol-version alert",
            arguments: [80, 70])
        func alert(_ number: UInt8) async throws {
            try await FakePeer.with { peer in
                _ = try peer.readChunk()
                try peer.send([21, 3, 3, 0, 2, 2, number])
                try peer.hang()
            } _: { peer in
                try await withClient("rediss://127.0.0.1:\(peer.port)") { client in
                    async let _ = client.failure(of: "PING")
                    let health = await client.waitForHealth { $0.reason != nil }
                    #expect(health?.isBackingOff == (number == 80), "\(String(describing: health))")
                    #expect(health?.reason?.message.contains("No TLS") == true)
                }
            }
        }

        @Test("Parsing a URL fails with the reason if a certificate or key file is unusable")
        func files() async throws {
            try await withServer { server in
                let ours = "cert=\(server.certificate)"
                for (parameters, part) in [
                    ("cacert=/nowhere/ca.pem", "No such file"), ("cacert=\(server.certificateKey)", "cacert"),
                    ("\(ours)&key=/nowhere/key.pem", "No such file"),
                    ("\(ours)&key=\(server.certificate)", "without a password"),
                    ("\(ours)&key=\(server.authorityKey)", "does not belong"),
                    (ours, "only one of cert and key"), ("cacert=", "names no file"), ("ca=x", "query parameter"),
                ] {
                    let error = #expect(throws: RedisError.self) { try RedisURL(server.tlsURL(parameters)) }
                    #expect(error?.code == .invalidURL)
                    #expect(error?.message.contains(part) == true, "\(error?.message ?? "accepted")")
                }
            }
        }

        @Test("A password for another machine is allowed over TLS and is never printed")
        func passwords() throws {
            let url = try RedisURL("rediss://nutzer:geheim@redis.example/2")
            try url.checkCredentials(for: RedisConfiguration())
            #expect("\(url)" == "rediss://***@redis.example:6379/2")
            let error = #expect(throws: RedisError.self) { try RedisURL("rediss://:geh?eim=%zz@localhost") }
            #expect(error?.message.contains("eim") == false)
        }
    }
#else
    @Suite("Encrypted connections", .timeLimit(.minutes(5)))
    struct TLSTests {
        @Test("In a build without TLS, rediss:// is refused with an error that names the TLS trait")
        func refusal() {
            let error = #expect(throws: RedisError.self) { try RedisURL("rediss://u:geheim@h:6380") }
            #expect(error?.code == .unsupportedTLS)
            #expect(error?.message.contains("trait TLS") == true)
            #expect(error?.message.contains("geheim") == false)
        }
    }
#endif
