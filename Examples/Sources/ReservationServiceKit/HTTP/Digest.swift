#if canImport(CryptoKit)
    import CryptoKit
#else
    import COpenSSL
#endif

/// SHA-256, by the system's own library: to bring one along would take longer to build than all the rest of the service.
func digest(of secret: some StringProtocol) -> [UInt8] {
    let bytes = Array(secret.utf8)
    #if canImport(CryptoKit)
        return Array(SHA256.hash(data: bytes))
    #else
        return [UInt8](unsafeUninitializedCapacity: Int(SHA256_DIGEST_LENGTH)) { digest, count in
            // Without one all secrets would look alike.
            guard SHA256(bytes, bytes.count, digest.baseAddress) != nil else { fatalError("OpenSSL has no SHA-256") }
            count = digest.count
        }
    #endif
}

/// The first 128 bits, in hexadecimal digits.
func shortDigest(of text: some StringProtocol) -> String {
    digest(of: text).prefix(16).map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()
}
