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

    private static func isSecret(_ text: some StringProtocol) -> Bool {
        text.hasPrefix(prefix) && bytes(text.dropFirst(prefix.count))?.count == secretBytes
    }

    /// A new secret.
    package static func makeSecret() -> String {
        // The system's generator: nobody can guess what it gives.
        // Eight bytes at a time, for each draw is a system call.
        let bytes = (0..<secretBytes / 8).map { _ in UInt64.random(in: .min ... .max) }.withUnsafeBytes { Data($0) }
        let text = bytes.base64EncodedString().map { $0 == "+" ? "-" : $0 == "/" ? "_" : $0 }
        return prefix + String(text).trimmingCharacters(in: CharacterSet(charactersIn: "="))
    }

    /// The caller of a request: its bearer token, else its cookie.
    package init?(_ headers: HTTPFields, isBehindTLS: Bool) {
        if let token = Bearer.token(of: headers) {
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

    private static func bytes(_ text: some StringProtocol) -> Data? {
        let plain = String(text.map { $0 == "-" ? "+" : $0 == "_" ? "/" : $0 })
        return Data(base64Encoded: plain + String(repeating: "=", count: (4 - plain.count % 4) % 4))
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
        guard let field = headers[.authorization], field.lowercased().hasPrefix("bearer ") else { return nil }
        return field.dropFirst("bearer ".count).drop(while: \.isWhitespace)
    }

    /// Whether these are the same, in a time that does not tell where they differ.
    package static func matches(_ token: some StringProtocol, _ expected: String) -> Bool {
        zip(digest(of: token), digest(of: expected)).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}
