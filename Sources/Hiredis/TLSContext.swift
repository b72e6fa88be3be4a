import Reactor

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// Files that a `rediss://` address names, in the PEM format.
struct TLSFiles: Hashable, Sendable {
    /// Certificates of the authorities to trust instead of the system's.
    var authorities: String?
    /// The client's certificate chain and its private key, for servers that require client authentication.
    var certificate: String?
    var key: String?
}

#if TLS
    import CTLS

    /// The trusted authorities and the client certificate, shared by all connections to a server.
    package final class TLSContext: Sendable {
        let files: TLSFiles
        /// The two are reloaded separately, so that a certificate without its key does not hold back a new authority.
        let authorities: TLSSource
        let identity: TLSSource?
        /// The callers that wait for the running reload. They share it, so a file system that hangs costs one thread.
        private let waiting: OutlinedMutex<[@Sendable () -> Void]> = OutlinedMutex([])

        /// - Throws: ``RedisError`` `invalidURL`, which names the file that cannot be used.
        init(_ files: TLSFiles) throws(RedisError) {
            self.files = files
            authorities = try TLSSource([files.authorities ?? Self.systemAuthorities]) { () throws(RedisError) in
                try TLSMaterial(authorities: files.authorities)
            }
            guard let certificate = files.certificate, let key = files.key else {
                identity = nil
                return
            }
            identity = try TLSSource([certificate, key]) { () throws(RedisError) in
                try TLSMaterial(certificate: certificate, key: key)
            }
        }

        private static var systemAuthorities: String {
            guard let chosen = getenv("SSL_CERT_FILE") else { return String(cString: X509_get_default_cert_file()) }
            return String(cString: chosen)
        }

        /// Loads the files that have changed on a thread of its own, and then calls `completion` on any thread.
        func reload(completion: @escaping @Sendable () -> Void) {
            let isFirst: Bool = waiting.withLock { waiting in
                waiting.append(completion)
                return waiting.count == 1
            }
            guard isFirst else { return }
            let status: CInt = Platform.startThread(toBlockIn: { [self] in
                authorities.reload()
                identity?.reload()
                finishReload()
            })
            if status != 0 { finishReload() }
        }

        private func finishReload() {
            for completion in waiting.withLock({ exchange(&$0, with: []) }) { completion() }
        }
    }

    extension TLSContext: Hashable {
        package static func == (one: TLSContext, other: TLSContext) -> Bool { one.files == other.files }
        package func hash(into hasher: inout Hasher) { hasher.combine(files) }
    }
#else
    /// Without the package trait `TLS`, no context can be created.
    package struct TLSContext: Hashable, Sendable {
        init(_ files: TLSFiles) throws(RedisError) {
            throw RedisError(
                .unsupportedTLS,
                "rediss:// needs TLS, which this build does not have: enable the trait TLS of the package "
                    + "swift-redis-locks, or use redis:// through a tunnel, or unix://.")
        }

        func reload(completion: @escaping @Sendable () -> Void) { completion() }
    }
#endif

/// One connection's wait for its files to be reloaded. Guard: its state is used on the Reactor only.
final class TLSReloadRequest: @unchecked Sendable {
    private var completion: (() -> Void)?
    private let reactor: Reactor
    private var timer: TimerID?

    /// If the file system hangs until `deadline`, the connection goes on with what was last loaded.
    init(_ context: TLSContext, until deadline: Instant, reactor: Reactor, completion: @escaping () -> Void) {
        self.completion = completion
        self.reactor = reactor
        timer = reactor.schedule(at: deadline) { self.finish() }
        context.reload { reactor.execute { self.finish() } }
    }

    func abandon() {
        completion = nil
        finish()
    }

    private func finish() {
        if let timer = timer.take() { reactor.cancel(timer) }
        completion.take()?()
    }
}
