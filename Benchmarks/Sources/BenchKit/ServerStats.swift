/// What a server has counted since it started.
struct ServerStats: Sendable, Equatable {
    struct Command: Sendable, Equatable {
        var calls = 0
        var microseconds = 0
    }

    var commands: [String: Command] = [:]
    var reads = 0
    var memory = 0
    /// Of its process, user and system.
    var processorSeconds = 0.0
    /// Names that somebody is to be told of.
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

/// What servers did between two looks, all of them together.
struct ServerDelta: Sendable, Equatable {
    var calls: [String: Int] = [:]
    var microseconds: [String: Int] = [:]
    /// Of all clients together; `nil` where others than the harness are among them.
    var reads: Int? = 0
    /// Like ``reads``.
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

    /// What the servers cannot tell apart by client.
    mutating func forgetWhatOthersShare() { (reads, processorSeconds) = (nil, nil) }

    /// Whether there was something among it that the harness counts as its own when it runs.
    var hasCommandsOfLocks: Bool { sent(["evalsha", "eval", "set", "del", Self.registration]) > 0 }

    /// How many commands came over the wire: INFO counts what scripts call under the same names, so only the verbs that the
    /// contender sends are looked at, and those that no script of a lock calls. For those that take a name without a script see ``groups``.
    ///
    /// `CLIENT CACHING` counts twice. Whoever waits sends it with a `PTTL` of the name, in pairs, and the script that acquires
    /// calls `PTTL`, too.
    func sent(_ verbs: Set<String>) -> Int {
        calls.reduce(0) { sum, command in
            guard verbs.contains(command.key) else { return sum }
            return switch command.key {
            case Self.registration: sum + 2 * command.value
            case let verb where isShared(verb, verbs): sum + min(groups, command.value)
            default: sum + command.value
            }
        }
    }

    /// Some commits take a free name by these, without a script, and `--against` may name one of them.
    static let plainAcquire: Set<String> = ["set", "xadd", "zadd", "pexpiretime"]

    /// Whether the contender may send it in a group with `SET`, while its scripts call it as well.
    private func isShared(_ verb: String, _ verbs: Set<String>) -> Bool {
        Self.plainAcquire.contains(verb) && verbs.isSuperset(of: Self.plainAcquire)
    }

    /// How often a server was asked for a lock by plain commands: `SET` and `XADD`, or `SET`, `ZADD` and `PEXPIRETIME`.
    ///
    /// Of the scripts that were run, each release calls `DEL`, and each acquire that was refused `PTTL`. The others were granted, and
    /// called `SET`.
    private var groups: Int {
        let refused = calls["pttl", default: 0] - calls[Self.registration, default: 0]
        let granted = calls["evalsha", default: 0] - calls["del", default: 0] - refused
        return max(0, calls["set", default: 0] - max(0, granted))
    }

    /// What a client sends that wants to hear when a name is free.
    static let registration = "client|caching"

    /// The server's time in them; that of a script includes what it calls.
    func microseconds(_ verbs: Set<String>) -> Int {
        microseconds.reduce(0) { sum, command in
            guard verbs.contains(command.key) else { return sum }
            let calls = calls[command.key, default: 0]
            let isShared = isShared(command.key, verbs)
            return sum + (isShared && calls > 0 ? command.value * min(groups, calls) / calls : command.value)
        }
    }
}
