extension RedisTestServer {
    /// How a server offers TLS, besides its ordinary port.
    package struct TLS: Sendable {
        /// The names for which the certificate is issued, in OpenSSL's syntax.
        package var names = "DNS:localhost,IP:127.0.0.1"
        /// Whether clients must present a certificate. The server accepts its own certificate.
        package var asksForCertificate = false

        package init() {}

        var configuration: [String] {
            [
                "tls-cert-file tls.crt", "tls-key-file tls.key", "tls-ca-cert-file ca.crt",
                "tls-auth-clients \(asksForCertificate ? "yes" : "no")",
            ]
        }

        /// Creates a certificate authority, and the server certificate that it issues.
        func makeCertificates(_ supervisor: ProcessSupervisor) throws(TestSupportError) {
            try InstalledProgram.folder(of: "openssl", fromPackage: "openssl")
            let folder = supervisor.folder
            // The keys have the same type, because only then does OpenSSL compare a key with a certificate when it
            // reads the files.
            let request = [
                "req", "-new", "-x509", "-days", "2", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
            ]
            try supervisor.run(
                "openssl",
                request + [
                    "-subj", "/CN=authority",
                    "-keyout", "\(folder)/ca.key", "-out", "\(folder)/ca.crt",
                ])
            try supervisor.run(
                "openssl",
                request + [
                    "-subj", "/CN=server", "-addext",
                    "subjectAltName=\(names)",
                    "-addext", "basicConstraints=critical,CA:FALSE", "-CA", "\(folder)/ca.crt", "-CAkey",
                    "\(folder)/ca.key",
                    "-keyout", "\(folder)/tls.key", "-out", "\(folder)/tls.crt",
                ])
        }
    }

    /// Adjacent to the ordinary port, so that both are chosen, and retried, together.
    package var tlsPort: UInt16 { Self.tlsPort(beside: port) }

    static func tlsPort(beside port: UInt16) -> UInt16 { port == .max ? port - 1 : port + 1 }

    /// The certificate of the authority that issued the server's certificate.
    package var authority: String { "\(folder)/ca.crt" }
    package var authorityKey: String { "\(folder)/ca.key" }
    package var certificate: String { "\(folder)/tls.crt" }
    package var certificateKey: String { "\(folder)/tls.key" }

    /// `rediss://host:port?...`. By default it trusts the server's authority, and nobody else.
    package func tlsURL(host: String = "localhost", _ parameters: String? = nil) -> String {
        "rediss://\(host):\(tlsPort)?\(parameters ?? "cacert=\(authority)")"
    }
}
