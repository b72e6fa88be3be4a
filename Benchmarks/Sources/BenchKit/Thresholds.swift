import Foundation

/// What an operation may ask for at most, as it is written in the repository. No time in it: these figures are the same on
/// every machine, or nearly so.
package struct Thresholds: Sendable, Equatable, Codable {
    /// By operation, then by counter: for each operation.
    package var limits: [String: [String: Double]]

    package init(limits: [String: [String: Double]] = [:]) {
        self.limits = limits
    }

    package init(file: String) throws {
        guard let data = FileManager.default.contents(atPath: file) else {
            throw BenchmarkError("\(file) is not there; make it with --update.")
        }
        do {
            limits = try JSONDecoder().decode([String: [String: Double]].self, from: data)
        } catch {
            throw BenchmarkError("\(file) is no table of limits: \(error)")
        }
    }

    package func write(to file: String) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        var text = try encoder.encode(limits)
        text.append(UInt8(ascii: "\n"))
        try text.write(to: URL(fileURLWithPath: file))
    }

    /// With what was measured as the new limits, but for bytes: those are promised, and stay.
    package func updated(to measured: [String: [String: Double]]) -> Thresholds {
        var new = measured
        for (operation, counters) in limits {
            if let bytes = counters["bytes"] { new[operation]?["bytes"] = bytes }
        }
        return Thresholds(limits: new)
    }

    /// How far above its limit a figure may be: little for what the code alone decides, more for what also depends on
    /// which thread was quicker.
    static func allowance(of counter: String, limit: Double) -> Double {
        switch counter {
        case "allocations": max(limit * 0.05, 0.5)
        // They also depend on the system's libraries, and on how many requests meet in a batch.
        case "instructions": limit * 0.1
        // The limit is a promise.
        case "bytes": 0
        case "writes", "reads": limit * 0.25 + 0.5
        // A pair that wakes the client's thread on its way out does it twice.
        case "wakes": limit + 1
        // A thread that is late finds more at once, and sleeps less often.
        case "polls": limit + 2
        default: limit + 4
        }
    }

    package struct Excess: Sendable, Equatable, CustomStringConvertible {
        package var operation: String
        package var counter: String
        package var limit: Double?
        package var measured: Double

        package var description: String {
            let text = "\(operation): \(measured.formatted(2)) \(counter)"
            return limit.map { "\(text), more than \($0.formatted(2))" } ?? "\(text), for which there is no limit"
        }
    }

    /// What is above its limit, or has none.
    package func excesses(in measured: [String: [String: Double]]) -> [Excess] {
        measured.sorted { $0.key < $1.key }.flatMap { operation, counters in
            counters.sorted { $0.key < $1.key }.compactMap { counter, value in
                guard let limit = limits[operation]?[counter] else {
                    return Excess(operation: operation, counter: counter, limit: nil, measured: value)
                }
                let isTooMuch = value > limit + Self.allowance(of: counter, limit: limit)
                return isTooMuch ? Excess(operation: operation, counter: counter, limit: limit, measured: value) : nil
            }
        }
    }
}
