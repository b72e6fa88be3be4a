import Foundation
import Hummingbird

/// The caller of a request, identified by a secret that nobody can guess.
///
/// The secret is random, 256 bits, and made by the service (a cookie with the page, or `POST /v1/sessions`). Nothing about it
/// is stored: the holder of reservations is its digest, so neither the database nor its ledger lets anybody act as somebody
/// else, and every process and every restart knows everybody. An identity costs nothing here; a shop would ask for a login.
package struct Caller: Sendable, Hashable {
    /// The name under which reservations are held: a digest of the secret, or the id of a backend's user.
    package let holder: String
    /// Whether the backend asks on the holder's behalf.
    let isBackend: Bool

    /// The cookie's name. Behind TLS, browsers accept this name only from this host. Otherwise another site of the same
    /// domain could set the cookie, and buyers would act under an identity that the other site knows.
    private static func cookie(isBehindTLS: Bool) -> String { isBehindTLS ? "__Host-buyer" : "buyer" }
    private static let prefix = "byr_"
    private static let secretBytes = 32

    /// `nil` for anything that this service has not made.
    package init?(secret: some StringProtocol) {
        guard Self.isSecret(secret) else { return nil }
        (holder, isBackend) = ("b-" + shortDigest(of: secret), false)
    }

    init(user: String) {
        (holder, isBackend) = (user, true)
    }

    /// The prefix, and 32 bytes in Base64. Clients that make their own may use either alphabet, with or without padding.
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

    /// A new secret.
    package static func makeSecret() -> String {
        // The system's generator: nobody can guess what it gives.
        // Eight bytes at a time, for each draw is a system call.
        let bytes = (0..<secretBytes / 8).map { _ in UInt64.random(in: .min ... .max) }.withUnsafeBytes { Data($0) }
        let digits = bytes.base64EncodedData().prefix { $0 != UInt8(ascii: "=") }.map {
            $0 == UInt8(ascii: "+") ? UInt8(ascii: "-") : $0 == UInt8(ascii: "/") ? UInt8(ascii: "_") : $0
        }
        return prefix + String(decoding: digits, as: UTF8.self)
    }

    /// The caller of a request: its bearer token, else its cookie.
    init?(token: Substring?, _ headers: HTTPFields, isBehindTLS: Bool) {
        if let token {
            self.init(secret: token)
        } else if let secret = Self.keptSecret(headers, isBehindTLS: isBehindTLS) {
            self.init(secret: secret)
        } else {
            return nil
        }
    }

    /// The secret that a browser has kept, if it has the form of those that this service makes.
    /// Without TLS there may be others of that name: cookies of a parent domain are sent to every site below it.
    package static func keptSecret(_ headers: HTTPFields, isBehindTLS: Bool) -> String? {
        let start = "\(cookie(isBehindTLS: isBehindTLS))=".utf8
        for field in headers[values: .cookie] {
            // As bytes, as browsers see them: to Swift, U+037E equals a semicolon, and U+2000 is white space.
            for pair in field.utf8.split(separator: UInt8(ascii: ";")) {
                let pair = pair.drop { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
                guard pair.starts(with: start) else { continue }
                let value = Substring(pair.dropFirst(start.count))
                if isSecret(value) { return String(value) }
            }
        }
        return nil
    }

    /// The field that makes a browser keep the secret. No script sees it.
    ///
    /// From other sites, browsers send it only when a link is followed (`SameSite=Lax`). So buyers are recognized when
    /// they come back from a payment or an e-mail, and a link changes nothing. The name behind TLS demands `Secure`,
    /// `Path=/` and no `Domain`.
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

    /// Whether these are the same, in a time that does not tell where they differ.
    package static func matches(_ token: some StringProtocol, _ expected: String) -> Bool {
        zip(digest(of: token), digest(of: expected)).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}

extension String {
    /// For words of HTTP. `lowercased()` knows all of Unicode, and takes long.
    ///
    /// - Parameter prefix: in lower-case ASCII.
    func hasPrefix(ignoringCase prefix: String) -> Bool {
        utf8.starts(with: prefix.utf8) { byte, lower in
            (0x41...0x5A).contains(byte) ? byte | 0x20 == lower : byte == lower
        }
    }
}
