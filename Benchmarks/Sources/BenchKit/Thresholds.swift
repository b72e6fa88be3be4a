import Foundation

/// The counter limits of each operation, as committed in the repository. They include no timings, so they are nearly
/// the same on every machine.
package struct Thresholds: Sendable, Equatable, Codable {
    /// The limits for a single operation, keyed by operation and then by counter.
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

    /// Returns the measured values as the new limits. Limits on bytes are promises, and stay unchanged.
    package func updated(to measured: [String: [String: Double]]) -> Thresholds {
        var new = measured
        for (operation, counters) in limits {
            if let bytes = counters["bytes"] { new[operation]?["bytes"] = bytes }
        }
        return Thresholds(limits: new)
    }

    /// Returns how far a figure may exceed its limit: little if only the code determines it, and more if it also
    /// depends on thread timing.
    static func allowance(of counter: String, limit: Double) -> Double {
        switch counter {
        case "allocations": max(limit * 0.05, 0.5)
        // The count also depends on the system's libraries, and on how many requests share a batch.
        case "instructions": limit * 0.1
        // The limit is a promise.
        case "bytes": 0
        case "writes", "reads": limit * 0.25 + 0.5
        // A pair that has to wake the client's thread wakes it twice.
        case "wakes": limit + 1
        // A delayed thread finds more work at once, and sleeps less often.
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

    /// Returns the figures that exceed their limit or have no limit.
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
