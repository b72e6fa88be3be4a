extension RedisTestServer {
    /// How a server offers TLS, besides its ordinary port.
    package struct TLS: Sendable {
        /// To whom its certificate is made out, as OpenSSL writes it.
        package var names = "DNS:localhost,IP:127.0.0.1"
        /// Whether clients must show a certificate. It accepts its own.
        package var asksForCertificate = false

        package init() {}

        var configuration: [String] {
            [
                "tls-cert-file tls.crt", "tls-key-file tls.key", "tls-ca-cert-file ca.crt",
                "tls-auth-clients \(asksForCertificate ? "yes" : "no")",
            ]
        }

        /// An authority, and the certificate that it issues. Their keys are of different types.
        func makeCertificates(_ supervisor: ProcessSupervisor) throws(TestSupportError) {
            let folder = supervisor.folder
            // The keys are of one kind: only then does OpenSSL compare a key with a certificate while it reads the files.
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

    /// Beside the ordinary port, so that either both are free or both are looked for again.
    package var tlsPort: UInt16 { Self.tlsPort(beside: port) }

    static func tlsPort(beside port: UInt16) -> UInt16 { port == .max ? port - 1 : port + 1 }

    /// What has issued the server's certificate.
    package var authority: String { "\(folder)/ca.crt" }
    package var authorityKey: String { "\(folder)/ca.key" }
    package var certificate: String { "\(folder)/tls.crt" }
    package var certificateKey: String { "\(folder)/tls.key" }

    /// `rediss://host:port?...`. By default it trusts the server's authority, and nobody else.
    package func tlsURL(host: String = "localhost", _ parameters: String? = nil) -> String {
        "rediss://\(host):\(tlsPort)?\(parameters ?? "cacert=\(authority)")"
    }
}
