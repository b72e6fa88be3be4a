/// A server's counters since it started.
struct ServerStats: Sendable, Equatable {
    struct Command: Sendable, Equatable {
        var calls = 0
        var microseconds = 0
    }

    var commands: [String: Command] = [:]
    var reads = 0
    var memory = 0
    /// The user and system time of the server's process.
    var processorSeconds = 0.0
    /// The number of keys that the server tracks for waiting clients.
    var trackedKeys = 0

    init() {}

    init(_ connection: RawConnection) throws {
        self.init(info: try connection.query(["INFO", "all"]))
    }

    init(info: String) {
        for line in info.split(whereSeparator: \.isNewline) {
            guard let colon = line.firstIndex(of: ":") else { continue }
            let key = line[..<colon]
            let value = line[line.index(after: colon)...]
            if key == "total_reads_processed" { reads = Int(value) ?? 0 }
            if key == "used_cpu_sys" || key == "used_cpu_user" { processorSeconds += Double(value) ?? 0 }
            if key == "used_memory" { memory = Int(value) ?? 0 }
            if key == "tracking_total_keys" { trackedKeys = Int(value) ?? 0 }
            if key.hasPrefix("cmdstat_") { commands[String(key.dropFirst(8))] = Self.command(value) }
        }
    }

    /// `calls=1,usec=2,usec_per_call=2.00,...`
    private static func command(_ text: Substring) -> Command {
        var command = Command()
        for field in text.split(separator: ",") {
            if field.hasPrefix("calls=") { command.calls = Int(field.dropFirst(6)) ?? 0 }
            if field.hasPrefix("usec=") { command.microseconds = Int(field.dropFirst(5)) ?? 0 }
        }
        return command
    }
}

/// The change in the servers' counters between two readings, summed over all servers.
struct ServerDelta: Sendable, Equatable {
    var calls: [String: Int] = [:]
    var microseconds: [String: Int] = [:]
    /// The reads for all clients together, or `nil` if clients other than the harness are among them.
    var reads: Int? = 0
    /// This is `nil` whenever ``reads`` is.
    var processorSeconds: Double? = 0

    init() {}

    init(from before: [ServerStats], to after: [ServerStats]) {
        reads = zip(before, after).reduce(0) { $0 + $1.1.reads - $1.0.reads }
        processorSeconds = zip(before, after).reduce(0) { $0 + $1.1.processorSeconds - $1.0.processorSeconds }
        for (before, after) in zip(before, after) {
            for (name, command) in after.commands {
                let earlier = before.commands[name] ?? .init()
                calls[name, default: 0] += command.calls - earlier.calls
                microseconds[name, default: 0] += command.microseconds - earlier.microseconds
            }
        }
    }

    func adding(_ other: ServerDelta) -> ServerDelta {
        var sum = self
        sum.reads = reads.flatMap { reads in other.reads.map { reads + $0 } }
        sum.processorSeconds = processorSeconds.flatMap { seconds in other.processorSeconds.map { seconds + $0 } }
        sum.calls.merge(other.calls, uniquingKeysWith: +)
        sum.microseconds.merge(other.microseconds, uniquingKeysWith: +)
        return sum
    }

    /// Discards the figures that the servers do not count per client.
    mutating func forgetWhatOthersShare() { (reads, processorSeconds) = (nil, nil) }

    /// Whether the servers received any command that the harness would count as its own.
    var hasCommandsOfLocks: Bool { sent(["evalsha", "eval", "set", "del", Self.registration]) > 0 }

    /// Returns the number of commands that were sent over the network. INFO also counts the calls inside scripts, so
    /// only the contender's own verbs are counted here, which no lock script calls.
    ///
    /// `CLIENT CACHING` counts twice. A waiter always sends it with a `PTTL`, which cannot be counted directly because
    /// the acquire script calls `PTTL` too.
    func sent(_ verbs: Set<String>) -> Int {
        calls.reduce(0) { sum, command in
            guard verbs.contains(command.key) else { return sum }
            return sum + (command.key == Self.registration ? 2 : 1) * command.value
        }
    }

    /// The command that a client sends in order to be notified when a name becomes free.
    static let registration = "client|caching"

    /// Returns the server's time in these commands. A script's time includes the commands that it calls.
    func microseconds(_ verbs: Set<String>) -> Int {
        microseconds.filter { verbs.contains($0.key) }.values.reduce(0, +)
    }
}
