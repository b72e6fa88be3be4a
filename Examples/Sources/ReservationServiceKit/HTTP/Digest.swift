#if canImport(CryptoKit)
    import CryptoKit
#else
    import COpenSSL
#endif

/// SHA-256 from the system's library. A crypto package would take longer to build than the rest of the service.
func digest(of secret: some StringProtocol) -> [UInt8] {
    let bytes = Array(secret.utf8)
    #if canImport(CryptoKit)
        return Array(SHA256.hash(data: bytes))
    #else
        return [UInt8](unsafeUninitializedCapacity: Int(SHA256_DIGEST_LENGTH)) { digest, count in
            // Stop if hashing fails, because all secrets would otherwise have the same digest.
            guard SHA256(bytes, bytes.count, digest.baseAddress) != nil else { fatalError("OpenSSL has no SHA-256") }
            count = digest.count
        }
    #endif
}

/// The first 128 bits of the digest, in hexadecimal.
func shortDigest(of text: some StringProtocol) -> String {
    let bytes = digest(of: text)
    return String(unsafeUninitializedCapacity: 32) { digits in
        for index in 0..<32 {
            let value = index.isMultiple(of: 2) ? bytes[index / 2] >> 4 : bytes[index / 2] & 15
            digits[index] = value + (value < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10)
        }
        return 32
    }
}
