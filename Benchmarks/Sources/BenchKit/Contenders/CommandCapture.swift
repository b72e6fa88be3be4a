import RedisLocks

/// Records the commands that the library sends to acquire and release one lock.
///
/// The baseline replays them byte for byte, so it follows any change in the library.
struct CommandCapture {
    /// Takes a lock through `locks`, and returns the commands that each node received.
    ///
    /// - Throws: if a node refuses MONITOR, or if the acquire or the release is not exactly one command.
    static func watch(_ locks: RedisLocks, nodes: [Endpoint], ttl: Duration) async throws -> [LockCommands] {
        // The first lock connects and loads the scripts.
        try await locks.acquire("\(Context.mark):capture:first", ttl: ttl).release()
        let monitors = try nodes.map { try RawConnection($0) }
        for monitor in monitors { try monitor.query(["MONITOR"]) }
        return try await undisturbed { try await one(locks, nodes: nodes, monitors: monitors, ttl: ttl) }
    }

    /// Repeats a failed capture: if a server stalls for a moment, the library sends its request twice.
    static func undisturbed(
        attempts: Int = 5, _ capture: () async throws -> [LockCommands]
    ) async throws -> [LockCommands] {
        for _ in 1..<attempts {
            do { return try await capture() } catch is BenchmarkError {}
        }
        return try await capture()
    }

    private static func one(
        _ locks: RedisLocks, nodes: [Endpoint], monitors: [RawConnection], ttl: Duration
    ) async throws -> [LockCommands] {
        let name = "\(Context.mark):capture:\(UInt64.random(in: 0 ... .max))"
        try await locks.acquire(name, ttl: ttl).release()
        return try seen(of: name, by: monitors, nodes).map { try commands(in: $0, name: name) }
    }

    private static func seen(of name: String, by monitors: [RawConnection], _ nodes: [Endpoint]) throws -> [[[String]]]
    {
        // This marker follows everything that the lock has sent to the node so far.
        for node in nodes { try RawConnection(node).query(["ECHO", "\(name):end"]) }
        return monitors.map { monitor in seen(of: name) { monitor.nextLine(milliseconds: 5000) } }
    }

    /// Returns the commands that clients sent for this name: the acquire, the release, and any others before the
    /// marker.
    static func seen(of name: String, _ nextLine: () -> String?) -> [[String]] {
        var seen: [[String]] = []
        var isOver = false
        // With several nodes, the slower ones may receive their commands after the marker.
        while !isOver || seen.count < 2, let line = nextLine() {
            guard let command = MonitorLine(line), !command.isFromScript else { continue }
            if command.arguments == ["ECHO", "\(name):end"] { isOver = true }
            if command.arguments.contains(name) { seen.append(command.arguments) }
        }
        return seen
    }

    /// The owner value is the argument, other than the name, that the acquire and the release share.
    static func commands(in seen: [[String]], name: String) throws -> LockCommands {
        guard seen.count == 2 else {
            throw BenchmarkError("The library sent \(seen.count) command(s) for a lock; the raw loop expects two.")
        }
        let owner = seen[0].first { isOwner($0, in: seen[0], name: name) && seen[1].dropFirst(2).contains($0) }
        guard let owner else { throw BenchmarkError("No owner value was seen in the library's commands.") }
        return LockCommands(
            acquire: CommandTemplate(seen: seen[0], name: name, owner: owner),
            release: CommandTemplate(seen: seen[1], name: name, owner: owner))
    }

    /// A script's digest also has 40 bytes, and a name may have 40 too.
    private static func isOwner(_ argument: String, in command: [String], name: String) -> Bool {
        argument.utf8.count == 40 && argument != name && argument != command[1]
    }
}

/// A line of MONITOR: `1700000000.123456 [0 127.0.0.1:50000] "SET" "key" "va\"lue"`.
struct MonitorLine: Equatable {
    var arguments: [String] = []
    var isFromScript = false

    init?(_ line: String) {
        guard let open = line.firstIndex(of: "["), let close = line.firstIndex(of: "]") else { return nil }
        isFromScript = line[open..<close].hasSuffix(" lua")
        var rest = line[line.index(after: close)...]
        while let quote = rest.firstIndex(of: "\"") {
            rest = rest[rest.index(after: quote)...]
            var argument: [UInt8] = []
            while let character = rest.first, character != "\"" {
                rest = rest.dropFirst()
                if character == "\\" { Self.unescape(&rest, into: &argument) } else { argument += "\(character)".utf8 }
            }
            guard rest.first == "\"" else { return nil }
            rest = rest.dropFirst()
            arguments.append(String(decoding: argument, as: UTF8.self))
        }
        if arguments.isEmpty { return nil }
    }

    private static func unescape(_ rest: inout Substring, into argument: inout [UInt8]) {
        guard let character = rest.popFirst() else { return }
        switch character {
        case "n": argument.append(10)
        case "r": argument.append(13)
        case "t": argument.append(9)
        case "a": argument.append(7)
        case "b": argument.append(8)
        case "x":
            if let byte = UInt8(rest.prefix(2), radix: 16) {
                argument.append(byte)
                rest = rest.dropFirst(2)
            }
        default: argument += "\(character)".utf8
        }
    }
}
