import Foundation
import Hummingbird

/// The query parameters of a URL. A plus means a space, as in forms and client libraries.
struct Query {
    private var values: [String: [String]] = [:]

    /// Refuses unknown names. Otherwise a search with `user` instead of `holder` would find everybody's reservations.
    init(_ request: Request, names: [String]) throws(Problem) {
        for pair in (request.uri.query ?? "").split(separator: "&") {
            let name = String(pair.prefix { $0 != "=" })
            guard names.contains(name) else {
                throw .invalid(
                    "?\(name)",
                    "The query parameter \"\(name)\" is unknown. Use only: \(names.joined(separator: ", ")).")
            }
            let sent = String(pair.dropFirst(name.count + 1)).replacingOccurrences(of: "+", with: " ")
            guard let value = sent.removingPercentEncoding, !value.hasControlCharacter else {
                throw .invalid("?\(name)", "\(name) must be percent-encoded UTF-8 without control characters.")
            }
            values[name, default: []].append(value)
        }
    }

    func all(_ name: String) -> [String] { values[name] ?? [] }

    /// An empty value also returns `nil`, because that is how a form sends a blank field.
    func text(_ name: String) throws(Problem) -> String? {
        guard all(name).count <= 1 else { throw .invalid("?\(name)", "\(name) may be given only once.") }
        return all(name).first { !$0.isEmpty }
    }

    /// Refuses an empty value. Otherwise a script with an unset variable would find everybody's reservations.
    func identifier(_ name: String) throws(Problem) -> String? {
        guard !all(name).contains("") else {
            throw .invalid("?\(name)", "\(name) is empty. Give it a value, or leave it out.")
        }
        return try text(name)
    }

    func value<Value>(_ name: String, mustBe form: String, _ parse: (String) -> Value?) throws(Problem) -> Value? {
        guard let text = try text(name) else { return nil }
        guard let value = parse(text) else { throw .invalid("?\(name)", "\(name) must be \(form).") }
        return value
    }

    func number(_ name: String) throws(Problem) -> Int? {
        try value(name, mustBe: "a whole number that is not negative") { Int($0).flatMap { $0 < 0 ? nil : $0 } }
    }
}

extension String {
    /// Uses the library's definition of a control character in holders and keys.
    var hasControlCharacter: Bool { utf8.contains { $0 < 0x20 || $0 == 0x7F } }
}
