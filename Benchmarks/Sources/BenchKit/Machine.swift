import CRawRedis
import Foundation

/// The machine on which a report was made.
struct Machine: Sendable, Equatable, Codable {
    var processor: String
    var cores: Int
    var memoryGiB: Int
    var system: String
    var hiredis: String
    /// The one-minute load average at the start of the run.
    var load: Double

    static var current: Machine {
        var name = utsname()
        uname(&name)
        return Machine(
            processor: processorName(architecture: text(name.machine)), cores: Int(raw_core_count()),
            memoryGiB: Int((Double(ProcessInfo.processInfo.physicalMemory) / 1_073_741_824).rounded()),
            system: "\(text(name.sysname)) \(text(name.release))", hiredis: String(cString: raw_hiredis_version()),
            load: loadAverage)
    }

    var description: String {
        "\(processor), \(cores) cores, \(memoryGiB) GiB, \(system), hiredis \(hiredis), load \(load.formatted(2))"
    }

    private static var loadAverage: Double {
        var loads = [0.0]
        return getloadavg(&loads, 1) == 1 ? loads[0] : 0
    }

    private static func processorName(architecture: String) -> String {
        let lines = (try? String(contentsOfFile: "/proc/cpuinfo", encoding: .utf8))?.split(separator: "\n") ?? []
        let model = lines.first { $0.hasPrefix("model name") }?.split(separator: ":", maxSplits: 1).last
        let name = model.map { $0.trimmingCharacters(in: .whitespaces) } ?? ""
        return name.isEmpty || name == "unknown" ? architecture : "\(name) (\(architecture))"
    }

    private static func text<Tuple>(_ tuple: Tuple) -> String {
        withUnsafeBytes(of: tuple) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
    }
}

extension Double {
    /// Formats the number with `digits` decimal places, independently of the locale.
    package func formatted(_ digits: Int) -> String {
        String(format: "%.\(digits)f", self)
    }

    /// The number for a table: about three significant digits, or a whole number with thousands separators.
    package var short: String {
        switch abs(self) {
        case 1000...: grouped
        case 100...: formatted(0)
        case 10...: formatted(1)
        default: formatted(2)
        }
    }

    private var grouped: String {
        var digits = formatted(0)
        var result = ""
        while digits.count > 3, digits.dropLast(3) != "-" {
            result = "," + digits.suffix(3) + result
            digits = String(digits.dropLast(3))
        }
        return digits + result
    }
}
