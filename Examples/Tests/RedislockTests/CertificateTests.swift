import RedisLocks
import RedislockSupport
import SuiteSupport
import TestSupport
import Testing

/// These test the library. They are here because this package is always built with TLS.
@Suite("TLS certificate rotation, and certificates in a Cluster", .timeLimit(.minutes(5)))
struct CertificateTests {
    private func options(names: String = "DNS:localhost", isMutual: Bool = false) -> RedisTestServer.Options {
        var options = RedisTestServer.Options()
        options.tls = RedisTestServer.TLS()
        options.tls?.names = names
        options.tls?.asksForCertificate = isMutual
        return options
    }

    @Test(
        "A new connection reloads the TLS files, and keeps the last valid pair while key and certificate do not match")
    func replacement() async throws {
        try await RedisTestServer.with(options(isMutual: true)) { server in
            // The second server only supplies another authority, certificate and key.
            try await RedisTestServer.with(options()) { next in
                func install(_ source: String, as name: String) throws {
                    try writeText(readText(source), to: "\(server.folder)/client.\(name)")
                }
                try install(server.authority, as: "cacert")
                try install(server.certificate, as: "cert")
                try install(server.certificateKey, as: "key")
                let query = ["cacert", "cert", "key"].map { "\($0)=\(server.folder)/client.\($0)" }
                let url = server.tlsURL(query.joined(separator: "&"))
                try await RedisLocks.with(.node(url), configuration: .patient) { locks in
                    let lease = try await locks.acquire("held")
                    /// Changes the server's settings, and runs `repair` once that has made a handshake fail.
                    func expectRecovery(from settings: String..., by repair: () throws -> Void) async throws {
                        let failures = server.log.ranges(of: "Error accepting").count
                        #expect(try server.send(["CONFIG", "SET"] + settings) == .text("OK"))
                        try server.command("CLIENT", "KILL", "TYPE", "normal")
                        async let isGranted = locks.withLock("x", wait: .seconds(120)) { $0.isValid }
                        try await waitUntil("a handshake fails") {
                            server.log.ranges(of: "Error accepting").count > failures
                        }
                        try repair()
                        #expect(try await isGranted)
                    }
                    try install(next.certificate, as: "cert")
                    try await expectRecovery(
                        from: "tls-cert-file", next.certificate, "tls-key-file", next.certificateKey
                    ) {
                        try install(next.authority, as: "cacert")
                    }
                    try writeText("", to: "\(server.folder)/client.cacert")
                    try await expectRecovery(from: "tls-ca-cert-file", next.authority) {
                        try install(next.certificateKey, as: "key")
                    }
                    try await lease.release()
                }
            }
        }
    }

    @Test(
        "An IP address that a Cluster announces may present a certificate for the URL's host, and for no other",
        arguments: [("DNS:localhost", true), ("IP:127.0.0.1", true), ("DNS:other.invalid", false)])
    func announcedAddress(names: String, isAccepted: Bool) async throws {
        var announced = options(names: names)
        announced.configuration = ["cluster-enabled yes", "cluster-port \(try LoopbackPort.findFree())"]
        try await RedisTestServer.with(announced) { master in
            try master.command("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
            try master.command("CLUSTER", "SAVECONFIG")
            // The seed has this server's id and announces its port, so that the two can have different certificates.
            try writeText(readText("\(master.folder)/nodes.conf"), to: "\(master.folder)/seed.conf")
            var options = options()
            options.configuration = [
                "cluster-config-file \(master.folder)/seed.conf",
                "cluster-enabled yes", "tls-cluster yes", "cluster-announce-ip 127.0.0.1",
                "cluster-announce-tls-port \(master.tlsPort)", "cluster-port \(try LoopbackPort.findFree())",
            ]
            try await RedisTestServer.with(options) { seed in
                let authorities = "\(seed.folder)/both.crt"
                try writeText(readText(seed.authority) + readText(master.authority), to: authorities)
                let result = try await Tool.run(
                    "run", "--node", "rediss+cluster://localhost:\(seed.tlsPort)?cacert=\(authorities)",
                    "--unsafe-no-failover-guard", "--key", "job", "--", "true")
                #expect(result.status == (isAccepted ? 0 : 78), "\(result)")
                #expect(isAccepted || result.errors.contains("IP address mismatch"), "\(result)")
            }
        }
    }
}
