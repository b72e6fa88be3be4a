import CLibPQ

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// Detects input that is buffered in OpenSSL. libpq reads only what fits into its own buffer, which may be less than a
/// TLS record. Neither the socket nor libpq reports that more is waiting.
enum OpenSSL {
    /// Returns `nil` if `SSL_pending` cannot be found, as in a statically linked program.
    static func hasPendingBytes(for connection: OpaquePointer) -> Bool? {
        guard let session = PQsslStruct(connection, "OpenSSL") else { return false }
        return pending.map { $0(session) > 0 }
    }

    private typealias Pending = @convention(c) (UnsafeRawPointer) -> CInt

    /// The function is looked up in the OpenSSL that libpq has loaded, because this module does not link OpenSSL.
    private static let pending = dlsym(dlopen(nil, RTLD_LAZY), "SSL_pending").map {
        unsafeBitCast($0, to: Pending.self)
    }
}
