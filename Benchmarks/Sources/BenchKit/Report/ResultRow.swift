import Foundation

/// The result of one contender in one workload. It becomes one JSON line and one table row.
struct ResultRow: Sendable, Equatable, Codable {
    /// What is counted.
    enum Unit: String, CaseIterable, Codable {
        /// A lock that is acquired and released.
        case pair
        /// A reservation that is held.
        case hold
        /// A request for stock that is sold out.
        case refusal
    }

    /// A row's position in a line chart.
    struct Point: Sendable, Equatable, Codable {
        var curve: String
        /// What `x` counts.
        var axis: String
        var x: Double
    }

    /// A row's position in its workload's summary table.
    struct Cell: Sendable, Equatable, Codable {
        var line: String
        var column: String
    }

    var workload: String
    var impl: String
    var nodes: Int
    var workers: Int
    var isPinned = false
    /// Whether the row comes from a quick run, which is too short for reliable figures.
    var isQuick = false
    var unit = Unit.pair
    var roundTrip: RoundTrip?
    var rounds = 0
    var opsPerSecond: Spread?
    var p50: Double?
    var p99: Double?
    var p999: Double?
    /// The ratio is computed for each round separately.
    var ratioToRaw: Spread?
    var ratioToPlain: Spread?
    var commandsPerOp: Double?
    var readsPerOp: Double?
    var clientMicrosecondsPerOp: Double?
    /// The time inside the commands, summed over all nodes.
    var serverMicrosecondsPerOp: Double?
    /// The processor time of all nodes. It includes reading, parsing, writing and waking up, which take longer than the
    /// commands unless many arrive at once.
    var serverProcessorMicrosecondsPerOp: Double?
    /// The times on one node.
    var halves: HalfTimes?
    /// The database's time per request.
    var database: DatabaseTime?
    var fairness: Double?
    var errors = 0
    var firstError: String?
    var point: Point?
    var cell: Cell?
    /// Figures that only this workload has, such as the processor share of renewals.
    var extra: [String: Double] = [:]
    /// The spreads of those figures in ``extra`` that are a median of the rounds.
    private(set) var spreads: [String: Spread] = [:]
    var serverVersion = ""
    var machine = ""
    var command = ""
    var commit = ""

    /// Sets a workload-specific figure to the median of the rounds, and keeps its spread.
    mutating func set(_ name: String, to spread: Spread?) {
        (extra[name], spreads[name]) = (spread?.median, spread)
    }
}

extension ResultRow {
    /// Whether it is about reservations.
    var isReservation: Bool { unit != .pair }

    /// The text that distinguishes this row from the others of its workload.
    var label: String {
        impl + (nodes > 1 && !impl.contains("node") ? ", \(nodes) nodes" : "")
            + Figure.suffix(for: roundTrip?.added ?? .zero)
    }

    /// Whether it is about another library.
    var isPeer: Bool { PeerContender.libraries.contains { $0.name == impl } }

    /// Returns the row as one flat JSON object, with the field names that tools rely on.
    func json() throws -> String {
        var fields: [String: JSONField] = [
            "workload": .text(workload), "impl": .text(impl), "nodes": .number(Double(nodes)),
            "workers": .number(Double(workers)), "unit": .text(unit.rawValue), "pinned": .flag(isPinned),
            "quick": .flag(isQuick),
            "rounds": .number(Double(rounds)),
            "ops_per_s": .optional(opsPerSecond?.median), "ops_per_s_min": .optional(opsPerSecond?.min),
            "ops_per_s_max": .optional(opsPerSecond?.max), "p50_us": .optional(p50), "p99_us": .optional(p99),
            "p999_us": .optional(p999), "commands_per_op": .optional(commandsPerOp),
            "reads_per_op": .optional(readsPerOp), "client_cpu_us_per_op": .optional(clientMicrosecondsPerOp),
            "server_us_per_op": .optional(serverMicrosecondsPerOp),
            "server_cpu_us_per_op": .optional(serverProcessorMicrosecondsPerOp),
            "server_us_per_acquire": .optional(halves?.acquire), "server_us_per_release": .optional(halves?.release),
            "connection_us_per_op": .optional(database?.microseconds),
            "lock_wait_us_per_op": .optional(database?.waiting), "fairness": .optional(fairness),
            "errors": .number(Double(errors)), "server_version": .text(serverVersion), "machine": .text(machine),
            "command": .text(command), "commit": .text(commit),
        ]
        let ratios = [("ratio_to_raw", ratioToRaw), ("ratio_to_plain", ratioToPlain)]
        for (name, spread) in ratios + spreads.map({ ($0.key, $0.value) }) {
            fields[name] = .optional(spread?.median)
            fields["\(name)_min"] = .optional(spread?.min)
            fields["\(name)_max"] = .optional(spread?.max)
        }
        fields["round_trip_us"] = .optional(roundTrip?.microseconds)
        fields["added_round_trip_us"] = .optional(roundTrip.map { $0.added / .microseconds(1) })
        if let point {
            (fields["curve"], fields["axis"], fields["x"]) = (.text(point.curve), .text(point.axis), .number(point.x))
        }
        if let firstError { fields["first_error"] = .text(firstError) }
        for (name, value) in extra { fields[name] = .number(value) }
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encode(fields), as: UTF8.self)
    }
}

private enum JSONField: Encodable {
    case text(String)
    case number(Double)
    case flag(Bool)
    case null

    static func optional(_ value: Double?) -> JSONField { value.map { .number($0) } ?? .null }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        switch self {
        case .text(let text): try container.encode(text)
        // Four decimal places are enough, and hide floating-point noise.
        case .number(let number): try container.encode((number * 10_000).rounded() / 10_000)
        case .flag(let flag): try container.encode(flag)
        case .null: try container.encodeNil()
        }
    }
}
