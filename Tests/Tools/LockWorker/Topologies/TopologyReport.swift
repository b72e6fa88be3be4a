import HistoryChecking
import TestSupport

/// What the workers of a ``TopologyTorture`` have written.
struct TopologyReport {
    let history: LockHistory
    /// How often each error code was seen.
    let failures: [String: Int]

    init(folder: String, workers: Int) throws {
        let lines = { (file: String) in
            try (0..<workers).flatMap { try readText("\(folder)/\(file)-\($0)").split(separator: "\n") }
        }
        history = try LockHistory(lines: lines("history"))
        failures = try lines("failures").reduce(into: [:]) { $0[String($1), default: 0] += 1 }
    }

    var leases: [LockOperation] { history.operations.filter { $0.token != nil } }

    /// The leases that were held at some time of `span`, in nanoseconds of the history's clock.
    func leases(during span: ClosedRange<Int64>) -> [LockOperation] {
        history.operations.filter {
            $0.token != nil && $0.returned ?? .max < span.upperBound && $0.holdEnd > span.lowerBound
        }
    }

    func summary(faults: [String: Int]) -> String {
        let counts = [faults, failures].flatMap { $0.sorted { $0.key < $1.key } }.map { "\($0.value) \($0.key)" }
        let several = leases.count { $0.names.count > 1 }
        return (["\(leases.count) leases", "\(several) of several names"] + counts).joined(separator: ", ")
    }
}
