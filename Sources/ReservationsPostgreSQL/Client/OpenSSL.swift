import CLibPQ

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// libpq reads as much as it has room for, which may be less than a TLS record. The rest waits in OpenSSL, and neither the socket
/// nor libpq tells of it.
enum OpenSSL {
    /// `nil` where OpenSSL cannot be asked, as in a program that is linked statically.
    static func hasPendingBytes(for connection: OpaquePointer) -> Bool? {
        guard let session = PQsslStruct(connection, "OpenSSL") else { return false }
        return pending.map { $0(session) > 0 }
    }

    private typealias Pending = @convention(c) (UnsafeRawPointer) -> CInt

    /// Of the OpenSSL that libpq has loaded: this module links none of its own.
    private static let pending = dlsym(dlopen(nil, RTLD_LAZY), "SSL_pending").map {
        unsafeBitCast($0, to: Pending.self)
    }
}
