import Foundation
import Hummingbird

/// The caller of a request, identified by an unguessable secret.
///
/// The service generates the secret from 256 random bits, and sends it as a cookie with the page or from
/// `POST /v1/sessions`. The secret is not stored. Its digest is the holder of reservations, so neither the database nor
/// its ledger allows impersonation, and every process recognizes every buyer, even after a restart. Anybody can get a
/// new identity here, whereas a real shop would require a login.
package struct Caller: Sendable, Hashable {
    /// The name under which reservations are held: a digest of the secret, or the id of a backend's user.
    package let holder: String
    /// Whether the backend makes the request on the holder's behalf.
    let isBackend: Bool

    /// The cookie's name. Behind TLS, browsers accept this name only from this host. Otherwise another site of the same
    /// domain could set the cookie, and buyers would act under an identity that the other site knows.
    private static func cookie(isBehindTLS: Bool) -> String { isBehindTLS ? "__Host-buyer" : "buyer" }
    private static let prefix = "byr_"
    private static let secretBytes = 32

    /// Fails if the text does not have the form of this service's secrets.
    package init?(secret: some StringProtocol) {
        guard Self.isSecret(secret) else { return nil }
        (holder, isBackend) = ("b-" + shortDigest(of: secret), false)
    }

    init(user: String) {
        (holder, isBackend) = (user, true)
    }

    /// A secret is the prefix and 32 bytes in Base64. Clients that generate their own may use either alphabet, with or
    /// without padding.
    private static func isSecret(_ text: some StringProtocol) -> Bool {
        let bytes = Array(text.utf8)
        guard bytes.starts(with: prefix.utf8) else { return false }
        let digits = bytes.dropFirst(prefix.utf8.count).dropLast(bytes.last == UInt8(ascii: "=") ? 1 : 0)
        return digits.count == (secretBytes * 8 + 5) / 6 && digits.allSatisfy(isBase64Digit)
    }

    private static func isBase64Digit(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "A"..."Z", "a"..."z", "0"..."9", "-", "_", "+", "/": true
        default: false
        }
    }

    /// Generates a new secret.
    package static func makeSecret() -> String {
        // The system's generator is cryptographically secure. Draw eight bytes at a time, because each draw is a system
        // call.
        let bytes = (0..<secretBytes / 8).map { _ in UInt64.random(in: .min ... .max) }.withUnsafeBytes { Data($0) }
        let digits = bytes.base64EncodedData().prefix { $0 != UInt8(ascii: "=") }.map {
            $0 == UInt8(ascii: "+") ? UInt8(ascii: "-") : $0 == UInt8(ascii: "/") ? UInt8(ascii: "_") : $0
        }
        return prefix + String(decoding: digits, as: UTF8.self)
    }

    /// Identifies the caller by the bearer token, or by the cookie if there is no token.
    init?(token: Substring?, _ headers: HTTPFields, isBehindTLS: Bool) {
        if let token {
            self.init(secret: token)
        } else if let secret = Self.keptSecret(headers, isBehindTLS: isBehindTLS) {
            self.init(secret: secret)
        } else {
            return nil
        }
    }

    /// The secret in the browser's cookie, if it has the right form. Without TLS there may be other cookies of that
    /// name, because a parent domain's cookies are sent to all its subdomains.
    package static func keptSecret(_ headers: HTTPFields, isBehindTLS: Bool) -> String? {
        let start = "\(cookie(isBehindTLS: isBehindTLS))=".utf8
        for field in headers[values: .cookie] {
            // Compare bytes, as browsers do. In Swift strings, U+037E equals a semicolon, and U+2000 is white space.
            for pair in field.utf8.split(separator: UInt8(ascii: ";")) {
                let pair = pair.drop { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
                guard pair.starts(with: start) else { continue }
                let value = Substring(pair.dropFirst(start.count))
                if isSecret(value) { return String(value) }
            }
        }
        return nil
    }

    /// The `Set-Cookie` value that stores the secret in a browser, hidden from scripts.
    ///
    /// From other sites, browsers send the cookie only when a link is followed (`SameSite=Lax`). So buyers are
    /// recognized when they come back from a payment or an e-mail, and following a link changes nothing. The `__Host-`
    /// name that is used behind TLS requires `Secure`, `Path=/` and no `Domain`.
    package static func setCookie(_ secret: String, isBehindTLS: Bool) -> String {
        "\(cookie(isBehindTLS: isBehindTLS))=\(secret); Path=/; Max-Age=2592000; HttpOnly; SameSite=Lax"
            + (isBehindTLS ? "; Secure" : "")
    }
}

/// `Authorization: Bearer ...`
package enum Bearer {
    package static func token(of headers: HTTPFields) -> Substring? {
        guard let field = headers[.authorization], field.hasPrefix(ignoringCase: "bearer ") else { return nil }
        return Substring(field.utf8.dropFirst("bearer ".utf8.count)).drop(while: \.isWhitespace)
    }

    /// Compares two tokens in constant time.
    package static func matches(_ token: some StringProtocol, _ expected: String) -> Bool {
        zip(digest(of: token), digest(of: expected)).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}

extension String {
    /// A fast ASCII comparison for HTTP keywords. `lowercased()` handles all of Unicode, and is slow.
    ///
    /// - Parameter prefix: Must be lower-case ASCII.
    func hasPrefix(ignoringCase prefix: String) -> Bool {
        utf8.starts(with: prefix.utf8) { byte, lower in
            (0x41...0x5A).contains(byte) ? byte | 0x20 == lower : byte == lower
        }
    }
}
