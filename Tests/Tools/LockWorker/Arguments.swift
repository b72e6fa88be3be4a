import TestSupport

/// Parses `--name value` pairs. A name may be repeated, and a name without a value is a flag.
struct Arguments {
    private var values: [String: [String]] = [:]

    init(_ words: some Sequence<String>) throws {
        var name: String?
        for word in words {
            if word.hasPrefix("--") {
                if let name { values[name, default: []].append("yes") }
                name = String(word.dropFirst(2))
            } else if let known = name {
                values[known, default: []].append(word)
                name = nil
            } else {
                throw TestSupportError("\(word) belongs to no option.")
            }
        }
        if let name { values[name, default: []].append("yes") }
    }

    func all(_ name: String) -> [String] { values[name] ?? [] }
    func isSet(_ name: String) -> Bool { values[name] != nil }

    func string(_ name: String) throws -> String {
        guard let value = values[name]?.last else { throw TestSupportError("--\(name) is missing.") }
        return value
    }

    func number(_ name: String, default fallback: Int? = nil) throws -> Int {
        if let fallback, values[name] == nil { return fallback }
        guard let number = Int(try string(name)) else { throw TestSupportError("--\(name) is no number.") }
        return number
    }

    /// Without `--seed`, a run of the tests follows the commit, and a run by hand is random.
    func seed() throws -> UInt64 {
        let isByHand = getenv("REDIS_LOCKS_SEED") == nil
        let fallback = isByHand ? Int.random(in: 1...1_000_000) : Int(TestSeed.value % 1_000_000)
        return UInt64(try number("seed", default: fallback).magnitude)
    }

    func milliseconds(_ name: String, default fallback: Int? = nil) throws -> Duration {
        .milliseconds(try number(name, default: fallback))
    }
}
